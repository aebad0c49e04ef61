"""Returns the manifest of an installed pack, and the state of its git checkout."""

import functools
import os
import shutil
import subprocess
import tempfile

from st2common.runners.base_action import Action

# Fields that the API adds to a pack's manifest.
NOT_OF_MANIFEST = ("id", "uid", "files", "path", "system")

# Parts of a repository that can't run a program. Others may be able to write its configuration and hooks.
SHARED_FILES = ("index", "info", "objects", "packed-refs", "refs", "reftable", "shallow")
SHARED_SETTINGS = (
    r"^(core\.(autocrlf|filemode|repositoryformatversion)|extensions\.(objectformat|refstorage)"
    r"|branch\..*\.(merge|remote)|remote\..*\.(fetch|pushurl|url))$"
)


class GetInstalled(Action):
    def run(self, pack, branch="master"):
        installed = self._installed(pack)
        if installed is None:
            return {"pack": None, "git_status": None}
        manifest = {key: value for key, value in installed.items() if key not in NOT_OF_MANIFEST}
        return {"pack": manifest, "git_status": self._git_status(installed.get("path"), branch)}

    def _installed(self, pack):
        found = self.action_service.datastore_service.get_api_client().packs.get_by_ref_or_id(pack)
        return found and found.to_dict()

    def _git_status(self, path, branch):
        if not path or not os.path.isdir(os.path.join(path, ".git")):
            return None
        with tempfile.TemporaryDirectory() as view:
            _fill_view(view, os.path.abspath(os.path.join(path, ".git")))
            git = functools.partial(_git, "-C", path, "--git-dir", view, "--work-tree", ".")
            # Submodules have configurations of their own, so their files aren't compared.
            status = git("status", "--short", "--branch", "--ignore-submodules=dirty") or ""
            remotes = git("remote", "-v") or ""
            ahead = git("rev-list", "--count", "origin/%s..HEAD" % branch)
        if ahead and ahead != "0":
            status += "\n%s commits are not in origin/%s" % (ahead, branch)
        return "Status:\n%s\n\nRemotes:\n%s" % (status, remotes)


def _fill_view(view, repository):
    """Makes a directory a repository with the data of another one, but without the programs that it configures."""
    for name in SHARED_FILES:
        if os.path.exists(os.path.join(repository, name)):
            os.symlink(os.path.join(repository, name), os.path.join(view, name))
    if os.path.isfile(os.path.join(repository, "HEAD")):
        shutil.copyfile(os.path.join(repository, "HEAD"), os.path.join(view, "HEAD"))
    config = functools.partial(_git, "-C", "/", "config", "--file")
    settings = config(os.path.join(repository, "config"), "--null", "--get-regexp", SHARED_SETTINGS) or ""
    for setting in filter(None, settings.split("\0")):
        key, has_value, value = setting.partition("\n")
        config(os.path.join(view, "config"), "--add", key, value if has_value else "true")


def _git(*arguments):
    command = ("git", "--no-optional-locks") + arguments
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, universal_newlines=True)
    return done.stdout.strip() if done.returncode == 0 else None
