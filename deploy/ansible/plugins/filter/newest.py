"""Filter `newest`: the file with the highest version that a pattern matches, on the controller."""

import glob
import re

from ansible.errors import AnsibleFilterError

DOCUMENTATION = """
name: newest
short_description: The file with the highest version that a pattern matches, on the controller
description: Numbers in the names are compared as numbers.
positional: _input
options:
  _input:
    description: A pattern with C(*).
    type: str
    required: true
  default:
    description: The result if no file matches. Without it, that is an error.
    type: str
"""

EXAMPLES = """
package: "{{ 'dist/squall_*_amd64.deb' | squall.squall.newest }}"
"""

RETURN = """
_value:
  description: The path.
  type: str
"""


def version(path):
    """Returns a key that sorts 0.10 after 0.9."""
    return [int(part) if part.isdigit() else part for part in re.split(r"(\d+)", path)]


def newest(pattern, default=None):
    """Returns the path."""
    # In `squall-*.rpm`, the version begins with a digit: `squall-cli-0.1.0` is another package.
    paths = glob.glob(pattern.replace("*", "[0-9]*", 1))
    if not paths and default is None:
        raise AnsibleFilterError(f"No file matches {pattern}")
    return max(paths, key=version, default=default)


class FilterModule:
    """Registers the filter."""

    def filters(self):
        return {"newest": newest}
