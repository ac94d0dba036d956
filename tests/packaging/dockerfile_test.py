"""The Dockerfile and the archive's image agree on user, folders and commands."""

import json
import re
import sys
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tools/packaging/portable"))

import image  # noqa: E402

INSTALL = (TOP / "tools/packaging/docker/install").read_text().replace("\\\n", "")
KEYS = {"ENV": "env", "USER": "user", "WORKDIR": "workingdir", "VOLUME": "volume", "EXPOSE": "exposedports", "CMD": "cmd",
        "ENTRYPOINT": "entrypoint"}


class OneImage(unittest.TestCase):
    def test_the_settings_are_equal(self):
        settings = []
        for line in (TOP / "Dockerfile").read_text().rpartition("\nFROM ")[2].splitlines():
            instruction, _, value = line.partition(" ")
            if instruction in KEYS:
                settings += [f"{KEYS[instruction]}={one}" for one in (json.loads(value) if value.startswith("[") else [value])]
        group = re.search(rf"^useradd --uid {image.USER_ID} --gid (\d+) --groups 999 ", INSTALL, re.M)[1]
        settings = [f"{one}:{group}" if one.startswith("user=") else one for one in settings]
        only_in_archive = ("env=PATH=", "volume=/var/lib/kafka/data")  # that volume would hide a mount of the Dockerfile's users
        self.assertCountEqual(settings, [setting for setting in image.SETTINGS if not setting.startswith(only_in_archive)])

    def test_the_same_folders_are_writable(self):
        folders = re.search(rf"^install -d -o {image.USER_ID} -g 0 -m 775 (.*)", INSTALL, re.M)[1]
        self.assertCountEqual(folders.split(), [f"/{name}" for name in image.WRITABLE])

    def test_the_configuration_file_has_the_same_listeners(self):
        self.assertIn(image.CONTAINER_LISTENERS.decode().replace("\n", "\\n"), INSTALL)


if __name__ == "__main__":
    unittest.main()
