#!/usr/bin/python
"""Creates a MongoDB replica set with its users, adds and removes members."""

import time

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import mongodb_tls

try:
    import pymongo
    from pymongo.errors import AutoReconnect, OperationFailure

    PYMONGO = True
except ImportError:
    PYMONGO = False

DOCUMENTATION = """
module: mongodb_replica_set
short_description: Creates a MongoDB replica set with its users, adds and removes members
description:
  - Runs on one member, which needs the Python package pymongo and a server with a key file.
  - Members that are in neither list are kept.
options:
  name:
    description: The replica set's name.
    type: str
    required: true
  members:
    description: Addresses with ports. The first one is that of the host where the module runs.
    type: list
    elements: str
    required: true
  removed:
    description: Addresses with ports of members that won't come back.
    type: list
    elements: str
    default: []
  port:
    description: The server's port on this host.
    type: int
    default: 27017
  admin_password:
    description: The password of the user admin, who may do everything.
    type: str
    required: true
  user:
    description: The user that may use the database and nothing else.
    type: str
    required: true
  password:
    description: The user's password.
    type: str
    required: true
  interim_user:
    description: A second user with the same rights, for a change of the password.
    type: str
  interim:
    description:
      - With V(use), a user that has another password keeps it, and O(interim_user) gets O(password).
      - With V(absent), O(interim_user) is deleted.
    type: str
    choices: [ignore, use, absent]
    default: ignore
  database:
    description: The user's database.
    type: str
    required: true
  election_timeout:
    description: Seconds without a primary until the members elect another. By default, it stays as it is.
    type: float
  timeout:
    description: Longest time in seconds until there is a primary.
    type: int
    default: 120
author: the authors of Squall
"""

EXAMPLES = """
- name: Create the replica set
  squall.squall.mongodb_replica_set:
    name: squall
    members: ["10.0.0.11:27017", "10.0.0.12:27017", "10.0.0.13:27017"]
    admin_password: "{{ mongodb_admin_password }}"
    user: squall
    password: "{{ mongodb_password }}"
    database: squall
"""

RETURN = """
uses_interim_user:
  description: Whether O(interim_user) has the password instead of O(user).
  type: bool
  returned: if the replica set exists
has_interim_user:
  description: Whether O(interim_user) exists.
  type: bool
  returned: if the replica set exists
members:
  description: The members of the replica set.
  type: list
  returned: success
"""

# Error codes of MongoDB.
AUTHENTICATION_FAILED = 18
CONFIGURATION_PENDING = {103, 109, 308, 10107, 13435, 211}


class ReplicaSet:
    """The replica set as seen from the server on this host."""

    def __init__(self, parameters):
        self.parameters = parameters
        self.deadline = time.monotonic() + parameters["timeout"]
        self.own = f"127.0.0.1:{parameters['port']}"
        # The server that is asked about the replica set.
        self.seed = self.own

    def client(self, address, **credentials):
        """Connects to one server."""
        host, _, port = address.rpartition(":")
        return pymongo.MongoClient(
            host, int(port), directConnection=True, serverSelectionTimeoutMS=10000, **mongodb_tls(), **credentials
        )

    def primary(self, user, password):
        """Logs in to the primary."""
        login = {"username": user, "password": password, "authSource": "admin"}
        address = self.wait("no primary", lambda: self.hello().get("primary"))
        return self.client(address, **login).admin

    def admin(self):
        """Logs in to the primary as admin."""
        return self.primary("admin", self.parameters["admin_password"])

    def hello(self):
        """Describes the replica set; needs no login."""
        return self.client(self.seed).admin.command("isMaster")

    def find(self):
        """Finds a member of the replica set. A new server in the place of a lost one isn't a member yet."""
        for address in [self.own, *self.parameters["members"][1:]]:
            try:
                if "setName" in self.client(address).admin.command("isMaster"):
                    self.seed = address
                    return True
            except AutoReconnect:
                if address == self.own:
                    raise
        return False

    def wait(self, what, attempt):
        """Repeats an attempt until it returns something."""
        while True:
            try:
                result = attempt()
                if result:
                    return result
                reason = "not yet"
            except AutoReconnect as error:
                reason = str(error)
            except OperationFailure as error:
                if error.code not in CONFIGURATION_PENDING:
                    raise
                reason = str(error)
            if time.monotonic() > self.deadline:
                raise TimeoutError(f"{what}: {reason}")
            time.sleep(0.5)

    def create(self):
        """Creates the replica set with this server as its only member, and the user admin."""
        members = [{"_id": 0, "host": self.parameters["members"][0]}]
        # If a member copies from another secondary and that one is cut off, no write gets a majority for ten seconds.
        settings = {"chainingAllowed": False}
        self.client(self.own).admin.command(
            "replSetInitiate", {"_id": self.parameters["name"], "members": members, "settings": settings}
        )
        self.wait("no primary", lambda: self.hello()["ismaster"])

    def create_admin(self):
        """Creates the user admin. A server without users allows this on its own host without a login."""
        self.client(self.own).admin.command("createUser", "admin", pwd=self.parameters["admin_password"], roles=["root"])

    def has_user(self, name):
        return bool(name and self.admin().command("usersInfo", name)["users"])

    def create_user(self, name):
        """Creates a user of the database, or changes the password."""
        database = self.parameters["database"]
        roles = [{"role": role, "db": database} for role in ("readWrite", "dbAdmin")]
        verb = "updateUser" if self.has_user(name) else "createUser"
        self.admin().command(verb, name, pwd=self.parameters["password"], roles=roles)

    def update_users(self, check_mode):
        """Gives the password to the user or the interim user. Returns the module's results for that."""
        user, interim, password = (self.parameters[name] for name in ("user", "interim_user", "password"))
        changed = not self.can_log_in(user, password)
        uses_interim = changed and self.parameters["interim"] == "use" and self.has_user(user)
        if changed and not check_mode:
            self.create_user(interim if uses_interim else user)
        has_interim = self.has_user(interim)
        if has_interim and self.parameters["interim"] == "absent":
            changed, has_interim = True, False
            if not check_mode:
                self.admin().command("dropUser", interim)
        return {"changed": changed, "uses_interim_user": uses_interim, "has_interim_user": has_interim}

    def can_log_in(self, user, password):
        """Returns true if the user exists and has this password."""

        def attempt():
            try:
                self.primary(user, password).command("ping")
            except OperationFailure as error:
                if error.code == AUTHENTICATION_FAILED:
                    return "no"
                raise
            return "yes"

        return self.wait("the primary doesn't answer", attempt) == "yes"

    def reconfigure(self, what, change, part="members"):
        """Changes a part of the configuration through the primary, unless nothing changes."""

        def attempt():
            primary = self.admin()
            config = primary.command("replSetGetConfig")["config"]
            changed = change(config[part])
            if changed != config[part]:
                config[part] = changed
                config["version"] += 1
                primary.command("replSetReconfig", config)
            return True

        self.wait(what, attempt)

    def time_elections(self, seconds, check_mode):
        """Sets how soon a lost primary is replaced. Returns true if that is a change."""
        # A new primary would wait for the lost one's answer before it accepts writes. It already has all that a
        # majority has acknowledged.
        wanted = {"electionTimeoutMillis": int(seconds * 1000), "heartbeatIntervalMillis": 500, "catchUpTimeoutMillis": 300}
        present = self.wait("no primary", lambda: self.admin().command("replSetGetConfig"))["config"]["settings"]
        changed = {**present, **wanted} != present
        if changed and not check_mode:
            self.reconfigure("can't set the election timeout", lambda settings: {**settings, **wanted}, "settings")
        return changed

    def add(self, address):
        """Adds a member."""

        def change(members):
            if any(member["host"] == address for member in members):
                return members
            return [*members, {"_id": 1 + max(member["_id"] for member in members), "host": address}]

        self.reconfigure(f"can't add {address}", change)

    def remove(self, address):
        """Removes a member, which must have stopped."""
        self.reconfigure(
            f"can't remove {address}",
            lambda members: [member for member in members if member["host"] != address],
        )


def main():
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "str", "required": True},
            "members": {"type": "list", "elements": "str", "required": True},
            "removed": {"type": "list", "elements": "str", "default": []},
            "port": {"type": "int", "default": 27017},
            "admin_password": {"type": "str", "required": True, "no_log": True},
            "user": {"type": "str", "required": True},
            "password": {"type": "str", "required": True, "no_log": True},
            "interim_user": {"type": "str"},
            "interim": {"type": "str", "choices": ["ignore", "use", "absent"], "default": "ignore"},
            "database": {"type": "str", "required": True},
            "election_timeout": {"type": "float"},
            "timeout": {"type": "int", "default": 120},
        },
        supports_check_mode=True,
    )
    if not PYMONGO:
        module.fail_json(msg="The Python package pymongo is missing on this host")
    replica_set = ReplicaSet(module.params)
    try:
        changed = False
        replica_set.wait("the server doesn't answer", replica_set.hello)
        if not replica_set.find():
            changed = True
            if module.check_mode:
                module.exit_json(changed=True, members=module.params["members"])
            replica_set.create()
        replica_set.wait("no primary", lambda: replica_set.hello().get("primary"))
        if not replica_set.can_log_in("admin", module.params["admin_password"]):
            changed = True
            if module.check_mode:
                module.exit_json(changed=True, members=module.params["members"])
            replica_set.create_admin()
        users = replica_set.update_users(module.check_mode)
        changed |= users.pop("changed")
        known = replica_set.hello()["hosts"]
        for address in module.params["members"]:
            if address not in known:
                changed = True
                if not module.check_mode:
                    replica_set.add(address)
        for address in module.params["removed"]:
            if address in known:
                changed = True
                if not module.check_mode:
                    replica_set.remove(address)
        if module.params["election_timeout"]:
            changed |= replica_set.time_elections(module.params["election_timeout"], module.check_mode)
        members = (set(known) | set(module.params["members"])) - set(module.params["removed"])
        module.exit_json(changed=changed, members=sorted(members), **users)
    except (TimeoutError, OperationFailure, AutoReconnect) as error:
        module.fail_json(msg=str(error))


if __name__ == "__main__":
    main()
