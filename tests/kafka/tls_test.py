#!/usr/bin/python3
"""Checks that Apache Kafka behaves as Squall's TLS tests expect, with the same server.properties and stores."""

import pathlib
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "security"))

from tls_cases import SharedCases


class Kafka(SharedCases, unittest.TestCase):
    @staticmethod
    def start(node):
        node.format()
        node.start_kafka()


if __name__ == "__main__":
    unittest.main()
