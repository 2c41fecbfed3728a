"""The files of released versions."""

import tarfile
from pathlib import Path

RELEASED = Path(__file__).parents[1] / "released"
RELEASES = ("31b200c", "aa55b3b", "b6362a7", "b1cd6dfe", "69d794f3", "5c4d0ef7", "8416b153")
"""The oldest first."""


def unpacked(release, name, folder):
    """Unpack an archive of a release into a folder, and return the folder."""
    with tarfile.open(RELEASED / release / f"{name}.tar.xz") as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)  # since Python 3.11.4
        archive.extractall(folder)
    return folder
