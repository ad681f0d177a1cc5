"""The parts of tools/check.py."""
