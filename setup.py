"""The native modules, and the switches with which they are built.

``YCSBPY_DEBUG=1``     no optimisation, debug information, assertions on
``YCSBPY_SANITIZE=1``  AddressSanitizer and UndefinedBehaviorSanitizer (the interpreter needs them preloaded)
``YCSBPY_COVERAGE=1``  gcov counters
``YCSBPY_TLS=0``       an engine without TLS, although OpenSSL is there
``YCSBPY_STATIC=1``    OpenSSL and the C++ library become part of the modules, for wheels
``YCSBPY_PORTABLE=1``  only system calls that macOS has too, to test that version on Linux

The native engine supports TLS if OpenSSL's headers are found. Everything else about the package is in
``pyproject.toml``.
"""

import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path

import Cython
from Cython.Build import cythonize
from setuptools import Extension, setup
from setuptools._distutils.ccompiler import new_compiler
from setuptools._distutils.sysconfig import customize_compiler
from setuptools.command.build_ext import build_ext
from setuptools.command.build_py import build_py

ROOT = Path(__file__).resolve().parent
BUILDS = {"build", "build_ext", "bdist_wheel", "editable_wheel", "develop", "install"} & set(sys.argv)


def switch(name: str) -> bool:
    return os.environ.get(f"YCSBPY_{name}") == "1"


# No -march=native and no -ffast-math, and products are not contracted into sums: the same seed draws the same
# operations on every machine.
COMPILE = ["-std=c++23", "-ffp-contract=off", "-fno-fast-math", "-fvisibility=hidden", "-Wall", "-Wextra"]
TRANSLATE = {"include_path": ["ext/bindings"], "language_level": 3}
HEADER_VARIABLES = ("CPATH", "CPLUS_INCLUDE_PATH", "SDKROOT")  # where else the compiler looks for headers
LINK: list[str] = []
OPENSSL = ["-lssl", "-lcrypto"]
UNDEFINE: list[str] = []
COMPILE_BINDINGS: list[str] = []  # after COMPILE, for the code that Cython generates
FULLY_OPTIMISED_BINDING = "ext/bindings/calls.pyx"  # small, and with -O1 a transaction on TiKV costs 4 % more

if switch("DEBUG") or switch("SANITIZE") or switch("COVERAGE"):
    COMPILE += ["-O0", "-g1" if switch("SANITIZE") else "-g"]
    COMPILE += ["-fno-omit-frame-pointer", "-D_GLIBCXX_ASSERTIONS"]
    UNDEFINE += ["NDEBUG"]
else:
    COMPILE += ["-O2", "-g0"]
    COMPILE_BINDINGS += ["-O1", "-finline-functions", "-finline-small-functions", "-fno-plt"]
if switch("SANITIZE"):
    flags = ["-fsanitize=address,undefined", "-fno-sanitize-recover=undefined"]
    COMPILE += flags
    LINK += flags
if switch("COVERAGE"):
    COMPILE += ["--coverage"]
    LINK += ["--coverage"]
if switch("STATIC"):
    # Not -static-libgcc: GCC's unwinder needs glibc 2.35 if it is linked statically.
    LINK += ["-static-libstdc++", "-Wl,--exclude-libs,ALL", "-Wl,--gc-sections", "-Wl,-s"]
    OPENSSL = ["-l:libssl.a", "-l:libcrypto.a"]
if switch("PORTABLE"):
    COMPILE += ["-DYCSBPY_PORTABLE=1"]

MIN_MACOS = 11  # .ci/macos-syntax reads this line
if sys.platform == "darwin":  # Python's own target can be as old as 10.9, which lacks parts of the C++ library
    target = os.environ.get("MACOSX_DEPLOYMENT_TARGET") or sysconfig.get_config_var("MACOSX_DEPLOYMENT_TARGET") or 0
    if int(str(target).partition(".")[0]) < MIN_MACOS:
        print(f"Raising MACOSX_DEPLOYMENT_TARGET from {target} to {MIN_MACOS}.0, which ycsbpy needs.", file=sys.stderr)
        os.environ["MACOSX_DEPLOYMENT_TARGET"] = f"{MIN_MACOS}.0"


def compiles(program: str, *libraries: str) -> bool:
    """Whether the C++ compiler can compile and link this program."""
    compiler = new_compiler()
    customize_compiler(compiler)
    with tempfile.TemporaryDirectory() as folder:
        source = Path(folder, "probe.cpp")  # a universal Python on macOS makes Clang read it twice
        source.write_text(program)
        command = [*compiler.compiler_so_cxx, "-std=c++23", f"-I{sysconfig.get_path('include')}", str(source)]
        command += ["-o", f"{folder}/probe", *shlex.split(os.environ.get("LDFLAGS", "")), *libraries]
        try:
            return subprocess.run(command, capture_output=True, check=False).returncode == 0
        except OSError:
            return False


NEEDED = """
#include <version>
#include <Python.h>
#if __cplusplus <= 202002L || __cpp_lib_ranges < 201911L
#error too old
#endif
"""
USES_OPENSSL = """
#include <openssl/ssl.h>
#if OPENSSL_VERSION_NUMBER < 0x10101000L
#error too old
#endif
int main() { return SSL_CTX_new(TLS_client_method()) == nullptr; }
"""
USES_ZLIB = "#include <zlib.h>\nint main() { return zlibVersion() == nullptr; }\n"


def check_compiler() -> bool:
    """End with a message of one sentence if the package cannot be compiled here. Otherwise, return whether programs can
    use OpenSSL (1.1.1 or newer)."""
    wants_openssl = os.environ.get("YCSBPY_TLS") != "0"
    if wants_openssl and compiles(NEEDED + USES_OPENSSL, *OPENSSL):
        return True
    if compiles(NEEDED + "int main() {}\n"):
        if wants_openssl and switch("STATIC"):
            sys.exit("Wheels include OpenSSL: install its headers and static libraries ('apt install libssl-dev').")
        return False
    packages = {
        "apt-get": "apt install g++ python3-dev",
        "dnf": "dnf install gcc-c++ python3-devel",
        "zypper": "zypper install gcc-c++ python3-devel",
        "apk": "apk add g++ python3-dev",
        "xcode-select": "xcode-select --install",
    }
    install = next((f" ('{command}')" for tool, command in packages.items() if shutil.which(tool)), "")
    sys.exit(f"ycsbpy has to be compiled here: install a C++23 compiler (GCC 16) and Python's headers{install}.")


def has_zlib() -> bool:
    """Whether the engine can use zlib, for clusters that compress their answers."""
    found = compiles(USES_ZLIB, "-lz")
    if not found and switch("STATIC"):
        sys.exit("Wheels need zlib: install its headers ('apt install zlib1g-dev').")
    return found


def extension(name: str, *native: str, tls: bool = False, zlib: bool = False) -> Extension:
    """The module ``ycsbpy._native.<name>``, from its binding and these C++ sources."""
    return Extension(
        f"ycsbpy._native.{name}",
        [*native, f"ext/bindings/{name}.pyx"],  # the linker keeps the first copy of a function that both have
        language="c++",
        include_dirs=["ext"],
        extra_compile_args=COMPILE,
        extra_link_args=[*LINK, *(OPENSSL if tls else []), *(["-lz"] if zlib else [])],
        define_macros=[(f"YCSBPY_{part}", "1") for part, is_on in (("TLS", tls), ("ZLIB", zlib)) if is_on],
        undef_macros=UNDEFINE,
    )


def inputs_of(product: Path) -> list[Path]:
    """The files from which a product was made, as the compiler or Cython has listed them in ``PRODUCT.dep``.

    Cython's own files are left out, because pip installs them in another place for each build.
    """
    words = re.findall(r"(?:\\ |\S)+", Path(f"{product}.dep").read_text().replace("\\\n", " "))
    files = [Path(word.replace("\\ ", " ")) for word in words[1:]]
    return [file for file in files if not file.resolve().is_relative_to(Path(Cython.__file__).resolve().parent)]


def fingerprint(product: Path, recipe: str) -> str:
    contents = [hashlib.sha256(file.read_bytes()).hexdigest() for file in (product, *inputs_of(product))]
    return hashlib.sha256(repr([recipe, contents]).encode()).hexdigest()


def update(product: Path, recipe: str, make: Callable[[], object], force: bool) -> None:
    """Call ``make``, unless the product was made by the same recipe from files with the same contents."""
    stamp = Path(f"{product}.stamp")
    with suppress(OSError):  # a file is missing
        if not force and stamp.read_text() == fingerprint(product, recipe):
            return
    stamp.unlink(missing_ok=True)
    began = time.time()
    make()
    with suppress(OSError):  # without a stamp, the next build makes the product again
        made = fingerprint(product, recipe)
        if all(file.stat().st_mtime <= began for file in inputs_of(product)):  # none was edited in the meantime
            stamp.write_text(made)


class BuildExt(build_ext):
    """Compiles the sources that have changed, as many at the same time as there are processors.

    setuptools decides by whole modules, and for an editable install it forgets what it has compiled.
    """

    _translation = threading.Lock()  # Cython translates one module at a time

    def build_extensions(self) -> None:
        compiles_all = self.force
        self.force = True  # linking is quick, so it is always done
        with ThreadPoolExecutor(os.cpu_count()) as compiling:
            objects = [
                [compiling.submit(self._compile, ext, source, compiles_all) for source in ext.sources]
                for ext in self.extensions
            ]
            for ext, compiled in zip(self.extensions, objects, strict=True):
                ext.sources = []
                ext.extra_objects = [file.result() for file in compiled]
                self.build_extension(ext)

    def _translate(self, ext: Extension, source: str) -> None:
        with self._translation:
            cythonize([Extension(ext.name, [source], language=ext.language)], **TRANSLATE, depfile=True, force=True)

    def _compile(self, ext: Extension, source: str, force: bool) -> str:
        flags = list(ext.extra_compile_args)
        if source.endswith(".pyx"):
            if source != FULLY_OPTIMISED_BINDING:
                flags += COMPILE_BINDINGS
            translation = Path(source).with_suffix(".cpp")
            recipe = repr([Cython.__version__, ext.name, TRANSLATE])
            update(translation, recipe, partial(self._translate, ext, source), force)
            source = str(translation)
        macros = [*ext.define_macros, *((name,) for name in ext.undef_macros)]
        command = self.compiler.compiler_so_cxx
        version = subprocess.run([*command, "--version"], capture_output=True, check=False).stdout
        headers = [*ext.include_dirs, *self.compiler.include_dirs, *map(os.environ.get, HEADER_VARIABLES)]
        recipe = repr([sys.version, command, version, flags, macros, headers])
        folder = f"build/objects/{hashlib.sha256(recipe.encode()).hexdigest()[:16]}"
        [file] = self.compiler.object_filenames([source], output_dir=folder)
        flags += ["-MD", "-MF", f"{file}.dep"]
        make = partial(self.compiler.compile, [source], folder, macros, ext.include_dirs, extra_postargs=flags)
        update(Path(file), recipe, make, force)
        return file


class BuildPy(build_py):
    """Puts the workload files beside the modules; in a checkout or an editable install they stay where they are."""

    def run(self) -> None:
        super().run()
        if not self.editable_mode:
            shutil.copytree(ROOT / "workloads", Path(self.build_lib) / "ycsbpy" / "_workloads", dirs_exist_ok=True)


extensions = [  # those that take longest first
    extension(
        "engine", "ext/whole_engine.cpp", tls=bool(BUILDS) and check_compiler(), zlib=bool(BUILDS) and has_zlib()
    ),
    *map(extension, ("workload", "channels", "nullstore", "calls", "recording")),
]

setup(
    ext_modules=extensions,
    cmdclass={"build_ext": BuildExt, "build_py": BuildPy},
)
