"""Builds the package for pip and other installers (PEP 517 and PEP 660).

It uses only the standard library and has no build directory, so an installation needs no package
index, and the clone may be read-only.
"""

import base64
import hashlib
import re
import tarfile
import tempfile
import zipfile
from pathlib import Path
from typing import Dict

VERSION = "0.10.0"

SOURCE = Path(__file__).resolve().parent

METADATA = """\
Metadata-Version: 2.2
Name: tidelock
Version: {version}
Summary: The client of Tidelock, blocking and for asyncio
License: Apache-2.0
Project-URL: Source, https://github.com/tidelock-raft/tidelock
Classifier: Framework :: AsyncIO
Classifier: Programming Language :: Python :: 3
Classifier: Typing :: Typed
Requires-Python: >=3.8
Description-Content-Type: text/markdown

"""

WHEEL = b"Wheel-Version: 1.0\nGenerator: tidelock\nRoot-Is-Purelib: true\nTag: py3-none-any\n"

PRERELEASES = {"alpha": "a", "beta": "b", "rc": "rc", "dev": ".dev"}


def build_wheel(
    wheel_directory: str, config_settings: object = None, metadata_directory: object = None,
) -> str:
    """Writes a wheel, and returns its file name."""
    return _write_wheel(wheel_directory, _read("tidelock/**/*.py", "tidelock/py.typed"))


def build_editable(
    wheel_directory: str, config_settings: object = None, metadata_directory: object = None,
) -> str:
    """Writes a wheel that imports the package from its source, and returns its file name."""
    return _write_wheel(wheel_directory, {"tidelock.pth": bytes(SOURCE) + b"\n"})


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    """Writes a source distribution, and returns its file name."""
    name = f"tidelock-{_version()}"
    files = _read("tidelock/**/*.py", "tidelock/py.typed", "backend.py", "pyproject.toml",
                  "README.md", "LICENSE")
    with tempfile.TemporaryDirectory() as root:
        for path, data in {**files, "PKG-INFO": _metadata()}.items():
            Path(root, name, path).parent.mkdir(parents=True, exist_ok=True)
            Path(root, name, path).write_bytes(data)
        with tarfile.open(Path(sdist_directory, f"{name}.tar.gz"), "w:gz") as archive:
            archive.add(Path(root, name), name)
    return f"{name}.tar.gz"


def _write_wheel(directory: str, contents: Dict[str, bytes]) -> str:
    info = f"tidelock-{_version()}.dist-info"
    described = {"METADATA": _metadata(), "WHEEL": WHEEL, **_read("LICENSE")}
    files = {**contents, **{f"{info}/{path}": data for path, data in described.items()}}
    record = "".join(f"{path},sha256={_digest(data)},{len(data)}\n" for path, data in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    name = f"tidelock-{_version()}-py3-none-any.whl"
    with zipfile.ZipFile(Path(directory, name), "w") as wheel:
        for path, data in files.items():
            entry = zipfile.ZipInfo(path)  # has a fixed date, so equal sources give equal wheels
            entry.external_attr = 0o100644 << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return name


def _read(*patterns: str) -> Dict[str, bytes]:
    paths = sorted(path for pattern in patterns for path in SOURCE.glob(pattern))
    return {path.relative_to(SOURCE).as_posix(): path.read_bytes() for path in paths}


def _metadata() -> bytes:
    return METADATA.format(version=_version()).encode() + (SOURCE / "README.md").read_bytes()


def _digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()


def _version() -> str:
    """Returns VERSION as PEP 440 spells it. An unknown pre-release becomes a local label."""
    release, _, label = VERSION.partition("-")
    known = re.fullmatch(r"(alpha|beta|rc|dev)\.?(\d*)", label)
    if known:
        return f"{release}{PRERELEASES[known[1]]}{int(known[2] or 0)}"
    return f"{release}.dev0+{label.lower()}" if label else release
