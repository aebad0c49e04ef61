"""Ordinary usage, recorded from the releases and compared with today's programs. See README.md."""
