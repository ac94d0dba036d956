"""Builds small container images from this machine's programs, and saves them as `docker save` and the OCI layout do."""

import gzip
import hashlib
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
from dataclasses import dataclass, field

import zstandard

LOADER = b"/lib64/ld-linux-x86-64.so.2"
# No host has this loader, so a program that starts has used the image's.
OWN_LOADER = b"/lib64/ld-image-x86-64.so.2"
APPLETS = "sh cat ls env id mkdir mv rm sleep readlink grep nc hostname stat chown start-stop-daemon true test touch".split()
COMPRESSORS = {"": bytes, "+gzip": lambda data: gzip.compress(data, 1), "+zstd": zstandard.compress}


def entry(name, data=b"", kind=tarfile.REGTYPE, mode=0o755, target=""):
    info = tarfile.TarInfo(name)
    data = data.encode() if isinstance(data, str) else data
    info.type, info.mode, info.size, info.linkname, info.mtime = kind, mode, len(data), target, 1_600_000_000
    return info, data


def symlink(name, target):
    return entry(name, kind=tarfile.SYMTYPE, target=target)


def hard_link(name, target):
    return entry(name, kind=tarfile.LNKTYPE, target=target)


def tar_of(*entries):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.PAX_FORMAT) as archive:
        for info, data in entries:
            archive.addfile(info, io.BytesIO(data))
    return buffer.getvalue()


def libraries_of(*files):
    paths = set(re.findall(r"=> (/\S+)", subprocess.check_output(["ldd", *files], text=True)))
    return [entry(path[1:], pathlib.Path(path).read_bytes()) for path in sorted(paths)]


def program(name, source):
    source = shutil.which(source)
    return [entry(name, pathlib.Path(source).read_bytes().replace(LOADER, OWN_LOADER)), *libraries_of(source)]


def base_layer():
    return tar_of(symlink("lib", "usr/lib"), symlink("bin", "/usr/bin"), *program("bin/busybox", "busybox"),
                  entry("opt/loader.so", pathlib.Path(LOADER.decode()).read_bytes()), symlink(OWN_LOADER.decode()[1:], "/opt/loader.so"),
                  *(symlink(f"bin/{name}", "/bin/busybox") for name in APPLETS),
                  entry("etc/passwd", "root:x:0:0::/root:/bin/sh\nshop:x:4321:4322::/home/shop:/bin/sh\n", mode=0o644),
                  entry("etc/group", "root:x:0:\nshop:x:4322:\nstaff:x:50:\n", mode=0o644))


def digest_of(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


@dataclass
class Image:
    name: str
    layers: list
    config: dict = field(default_factory=dict)
    architecture: str = "amd64"
    diff_ids: list | None = None

    def configuration(self):
        diff_ids = self.diff_ids or [digest_of(layer) for layer in self.layers]
        return json.dumps({"os": "linux", "architecture": self.architecture, "config": self.config, "rootfs": {"type": "layers", "diff_ids": diff_ids}}).encode()


def docker_archive(*images):
    """The format before Docker 25, in which a repeated layer is a link."""
    entries, manifest, first_names = [], [], {}
    for number, image in enumerate(images):
        names = [f"{number}-{at}/layer.tar" for at in range(len(image.layers))]
        for name, layer in zip(names, image.layers, strict=True):
            first = first_names.setdefault(layer, name)
            entries.append(entry(name, layer) if first == name else symlink(name, "../" + first))
        entries.append(entry(f"{number}.json", image.configuration()))
        manifest.append({"Config": f"{number}.json", "RepoTags": [image.name], "Layers": names})
    return tar_of(*entries, entry("manifest.json", json.dumps(manifest)))


def oci_files(*platforms, compression="+gzip", annotation="io.containerd.image.name"):
    """The files of a layout with one index, for the images of several platforms."""
    files = {"oci-layout": b'{"imageLayoutVersion": "1.0.0"}'}

    def blob(kind, data):
        data = json.dumps(data).encode() if isinstance(data, dict) else data
        files["blobs/" + digest_of(data).replace(":", "/")] = data
        return {"mediaType": "application/vnd.oci.image." + kind, "digest": digest_of(data), "size": len(data)}

    def manifest(image):
        layers = [blob("layer.v1.tar" + compression, COMPRESSORS[compression](layer)) for layer in image.layers]
        return blob("manifest.v1+json", {"schemaVersion": 2, "config": blob("config.v1+json", image.configuration()), "layers": layers})

    manifests = [manifest(image) | {"platform": {"os": "linux", "architecture": image.architecture}} for image in platforms]
    index = blob("index.v1+json", {"schemaVersion": 2, "manifests": manifests}) | {"annotations": {annotation: platforms[0].name}}
    return files | {"index.json": json.dumps({"schemaVersion": 2, "manifests": [index]}).encode()}


def python_layer(*packages):
    """Debian's Python, with only the modules that these packages load."""
    script = f"import sys, socket, {', '.join(packages)}; print(*filter(None, (getattr(one, '__file__', None) for one in sys.modules.values())))"
    files = subprocess.check_output(["/usr/bin/python3", "-I", "-c", script], text=True).split()
    library = os.path.dirname(next(path for path in files if path.endswith("/os.py")))
    files.append(f"{library}/encodings/idna.py")
    return tar_of(*program("usr/bin/python3", "/usr/bin/python3"), *libraries_of(*(path for path in files if path.endswith(".so"))),
                  entry(f"{library[1:]}/lib-dynload", kind=tarfile.DIRTYPE), *(entry(path[1:], pathlib.Path(path).read_bytes()) for path in files))
