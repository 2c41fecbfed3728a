"""Writes a run's output files atomically, and checks beforehand that they are writable.

An existing file is kept until its replacement is complete. A result that cannot be written is saved in a fallback
folder. I/O errors are converted to one-line messages for the user.
"""

import errno
import os
import shutil
import stat
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, TextIO

from ycsbpy.config.user_folders import state_folder
from ycsbpy.config.values import printable
from ycsbpy.errors import RunError, UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping


class OutputPathUnwritableError(RunError):
    """A file could not be written, and its content was saved in a fallback folder instead."""


class AtomicFile:
    """Replaces a file atomically. Write to ``path``, then call ``commit`` or ``discard``. Raises ``OSError``.

    ``path`` is normally a temporary file. It is the destination itself in these cases:

    - The destination cannot be replaced, such as a pipe.
    - ``growing`` is set, and the destination is new or empty. Other programs can then follow the file during a run.
    """

    def __init__(self, path: str, *, private: bool = False, growing: bool = False) -> None:
        self.path = self._target = _expand_home(path)
        if is_pipe_or_device(path):
            return
        target = Path(os.path.realpath(self.path))  # a link stays a link
        earlier = target.stat() if os.path.lexists(target) else None
        if growing and (earlier is None or not earlier.st_size):
            return
        mode = 0o666 if earlier is None else earlier.st_mode & 0o666 | 0o200
        if private:
            mode &= 0o600
        partial = target.with_name(f"{target.name[:50]}.{os.urandom(4).hex()}.partial")
        try:
            partial.touch(mode, exist_ok=False)
        except OSError as error:
            if error.errno not in (errno.EACCES, errno.EROFS) or not os.access(target, os.W_OK):
                raise
        else:  # otherwise the file can be written, but not its folder
            self.path, self._target = partial, target
        if earlier is not None:
            with suppress(OSError):  # not all file systems have modes
                self.path.chmod(mode)

    def commit(self) -> None:
        """Replace the target file with the new content."""
        if self.path == self._target:
            return
        with self.path.open("ab") as file:
            os.fsync(file.fileno())  # some file systems report a full disk only now
        try:
            self.path.replace(self._target)
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            shutil.copy(self.path, self._target)  # a single file that is mounted into a container
            self.path.unlink()
        self.path = self._target

    def discard(self) -> None:
        """Delete the new content and keep the existing file. Does nothing after ``commit``."""
        if self.path != self._target:
            with suppress(OSError):
                self.path.unlink()


class StreamedOutputFiles:
    """Output files that are written while a phase runs. Existing files are not replaced until ``commit``."""

    def __init__(self) -> None:
        self._files: dict[str, AtomicFile] = {}

    def register_output_file(self, path: str) -> str:
        """Register an output file, and return the path to write to, which may be temporary. Raises ``UsageError``."""
        with _translate_write_errors(path):
            self._files[path] = AtomicFile(path, growing=True)
        return str(self._files[path].path)

    def commit(self) -> None:
        """Move the new files over the existing ones. Raises ``RunError``."""
        for path, replacement in self._files.items():
            try:
                replacement.commit()
            except OSError as error:
                raise RunError(f"{replacement.path}: cannot replace {printable(path)}: {error.strerror}") from error

    def discard(self) -> None:
        """Delete the temporary files. The files that they would have replaced stay unchanged."""
        for replacement in self._files.values():
            replacement.discard()


@contextmanager
def replace_atomically(path: str, *, private: bool = False) -> Iterator[Path]:
    """Yield a temporary path that replaces ``path`` if the ``with`` block succeeds. Raises ``RunError``."""
    try:
        replacement = AtomicFile(path, private=private)
        try:
            yield replacement.path
            replacement.commit()
        finally:
            replacement.discard()
    except OSError as error:
        raise RunError(f"{printable(path)}: cannot be written: {error.strerror or error}") from error


def write_whole(path: str, parts: Iterable[str], *, private: bool) -> None:
    """Write the strings in ``parts`` to a file atomically. Raises ``RunError`` on failure.

    A pipe or a device cannot be replaced atomically, and is written directly.

    ``private`` makes the file readable only by its owner. Use it for text with masked secrets, in case the masking
    missed one.
    """
    with replace_atomically(path, private=private) as new, new.open("w", encoding="utf-8", errors="replace") as file:
        file.writelines(parts)  # command-line arguments may contain any bytes


def write_file(path: str, text: str, *, private: bool = False) -> None:
    """Write a result atomically. If that fails, save it in a fallback folder and raise
    ``OutputPathUnwritableError``."""
    write_or_save_elsewhere(path, lambda destination: write_whole(destination, [text], private=private))


def write_files(texts: Mapping[str, str]) -> None:
    """Write each text to its path. All files are attempted before a ``RunError`` is raised for the failures."""
    errors = []
    for path, text in texts.items():
        try:
            write_file(path, text)
        except RunError as error:
            errors.append(str(error))
    if errors:
        raise RunError("; ".join(errors))


def write_or_save_elsewhere(path: str, write: Callable[[str], object]) -> None:
    """Call ``write(path)``, and fall back to another folder if it raises ``RunError``, as with a full disk.

    After a fallback, raises an ``OutputPathUnwritableError`` that names the new path.
    """
    try:
        write(path)
    except RunError as error:
        if isinstance(error.__cause__, BrokenPipeError):  # the reader closed the pipe
            raise
        for folder in _fallback_output_folders():
            destination = folder / Path(path).name
            try:
                write(str(destination))
            except RunError:
                shutil.rmtree(folder, ignore_errors=True)
            else:
                raise OutputPathUnwritableError(f"{error}; saved as {destination} instead") from error
        raise


def _fallback_output_folders() -> Iterator[Path]:
    """Create and yield folders in which to save a result if its own path cannot be written.

    Only the owner can read them. Their locations are often on different disks, in case one disk is full.
    """
    with suppress(OSError):
        state_folder().mkdir(0o700, parents=True, exist_ok=True)
    for parent in (state_folder(), None, "/var/tmp", "/dev/shm"):  # noqa: S108  mkdtemp is safe there
        with suppress(OSError):
            yield Path(tempfile.mkdtemp(prefix="ycsbpy.saved-", dir=parent))


def is_pipe_or_device(path: str) -> bool:
    """Whether a path must be written in place: a pipe, a device, or an open descriptor such as ``/dev/stdout``."""
    target = _expand_home(path)
    with suppress(OSError):  # the write will report the error
        if not stat.S_ISREG(target.stat().st_mode):
            return True
        while not target.parent.samefile("/dev/fd"):
            target = target.parent / target.readlink()
        return True
    return False


def has_restricted_read_access(path: str) -> bool:
    """Whether a file's read permissions are stricter than the umask requires."""
    umask = os.umask(0o077)
    os.umask(umask)
    with suppress(OSError):
        mode = _expand_home(path).stat().st_mode
        return stat.S_ISREG(mode) and bool(0o044 & ~umask & ~mode)
    return False


def _expand_home(path: str) -> Path:
    with suppress(RuntimeError):  # there is no such user, so ~ is part of the name
        return Path(path).expanduser()
    return Path(path)


def _exists(path: Path) -> bool:
    """Whether a file exists. Raises ``OSError`` for an invalid path, such as one that is too long.

    ``Path.exists`` is not used, because it suppresses that error.
    """
    try:
        path.stat()
    except FileNotFoundError:
        return False
    return True


def check_writable(path: str) -> None:
    """Check before a run that its report can be written. Raises ``UsageError`` if not."""
    with _translate_write_errors(path):
        if is_pipe_or_device(path):
            check_write_permission(path)
        _exists(_expand_home(path))  # raises if the name is too long
        AtomicFile(path).discard()


def check_write_permission(path: str) -> None:
    """Check that a file can be written, without changing it. Raises ``UsageError`` if not."""
    with _translate_write_errors(path):
        target = Path(path).expanduser()
        if target.is_dir():
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
        if not os.access(target if _exists(target) else target.parent, os.W_OK):
            target.parent.stat()  # raises a better error if the folder does not exist
            raise PermissionError(errno.EACCES, os.strerror(errno.EACCES))


def open_for_writing(path: str) -> TextIO:
    """Create or empty a text file. Raises ``UsageError`` if this fails."""
    with _translate_write_errors(path):
        return Path(path).expanduser().open("w", encoding="utf-8")


@contextmanager
def _translate_write_errors(path: str) -> Iterator[None]:
    try:
        yield
    except (OSError, RuntimeError, ValueError) as error:
        raise UsageError(
            f"{printable(path)}: cannot be written: {getattr(error, 'strerror', None) or error}"
        ) from error


def check_output_folder_exists(path_prefix: str) -> None:
    """Check that files with this prefix can be created. Raises ``UsageError`` if not."""
    try:
        folder = Path(f"{path_prefix}x").expanduser().parent
        exists = folder.is_dir()
    except (OSError, RuntimeError, ValueError) as error:
        raise UsageError(f"{printable(path_prefix)}: cannot be written: {error}") from error
    if not exists:
        raise UsageError(f"{printable(path_prefix)}: cannot be written: there is no folder {printable(str(folder))}")
