"""Access to the datastore and to information about the user, through the node's API with the execution's token.

Environment variables: `ST2_ACTION_API_URL` (with `/v1`), `ST2_ACTION_API_SOCKET`, `ST2_ACTION_AUTH_TOKEN`.
"""

import json
import os
from typing import TYPE_CHECKING, Any, Dict, List, Optional

from st2common.constants.keyvalue import DATASTORE_KEY_SEPARATOR, SYSTEM_SCOPE

if TYPE_CHECKING:
    import logging

    from st2client.client import Client
    from st2client.models import KeyValuePair

__all__ = ["ActionDatastoreService", "BaseDatastoreService", "KeyValuePair", "DatastoreError"]

TIMEOUT_SECONDS = 60

# Starts of the refusals that concern the pack: its `permissions`, and the rights of its team.
_REFUSALS_OF_PACK = ("The token of this action ", 'User "team:')


class DatastoreError(Exception):
    """The API rejected the request or could not be reached."""

    def __init__(self, text: str, status: Optional[int] = None) -> None:
        super().__init__(text)
        self.status = status

    def refuses_pack(self) -> bool:
        """Returns `True` if the pack lacks a permission, whoever runs it."""
        return self.status == 403 and any(text in str(self) for text in _REFUSALS_OF_PACK)


def __getattr__(name: str) -> Any:
    # The client takes long to import, and few actions list keys.
    if name == "KeyValuePair":
        from st2client.models import KeyValuePair

        return KeyValuePair
    raise AttributeError(name)


class BaseDatastoreService:
    """Common part of the datastore services. Local names are stored as `<pack>.<class>:<name>`. Tests of packs patch
    `get_api_client`.
    """

    def __init__(self, logger: "logging.Logger", pack_name: str, class_name: str) -> None:
        self._logger = logger
        self._pack_name = pack_name
        self._class_name = class_name

    def get_api_client(self) -> "Client":
        """Returns a client for the API. Not available in tests."""
        raise NotImplementedError("there is no API in tests")

    def _full_name(self, name: str, local: bool) -> str:
        return "%s.%s%s%s" % (self._pack_name, self._class_name, DATASTORE_KEY_SEPARATOR, name) if local else name


class ActionDatastoreService(BaseDatastoreService):
    """Datastore of the node."""

    def __init__(
        self,
        logger: "logging.Logger",
        pack_name: str,
        class_name: str,
        api_url: Optional[str] = None,
        auth_token: Optional[str] = None,
    ) -> None:
        super().__init__(logger, pack_name, class_name)
        self._api_url = api_url or os.environ.get("ST2_ACTION_API_URL", "http://127.0.0.1:9101/v1")
        self._token = auth_token

    def get_user_info(self) -> Dict[str, Any]:
        """Returns information about the action's user."""
        return self._call("GET", "/user")

    def list_values(
        self, local: bool = True, prefix: Optional[str] = None, limit: Optional[int] = None, offset: Optional[int] = None
    ) -> "List[KeyValuePair]":
        """Returns the key-value pairs whose names begin with the prefix. Secret values are encrypted."""
        from st2client.models import KeyValuePair

        query = {"prefix": self._full_name(prefix or "", local) or None, "limit": limit, "offset": offset}
        return [KeyValuePair(**item) for item in self._call("GET", "/keys", query=query) or []]

    def get_value(
        self, name: str, local: bool = True, scope: str = SYSTEM_SCOPE, decrypt: bool = False
    ) -> Optional[str]:
        """Returns the value, or `None` if it doesn't exist or can't be read. Raises `DatastoreError` if the pack may
        not read it.
        """
        self._check_scope(scope)
        query = {"decrypt": "true" if decrypt else "false", "scope": scope}
        try:
            found = self._call("GET", self._key_path(name, local), query=query)
        except DatastoreError as error:
            if error.refuses_pack():
                raise
            if error.status != 404:
                self._logger.warning("Could not read the datastore item %s: %s", name, error)
            return None
        return found.get("value") if isinstance(found, dict) else None

    def set_value(
        self,
        name: str,
        value: Any,
        ttl: Optional[int] = None,
        local: bool = True,
        scope: str = SYSTEM_SCOPE,
        encrypt: bool = False,
    ) -> bool:
        """Stores `str(value)`, which expires after `ttl` seconds if given."""
        self._check_scope(scope)
        full = self._full_name(name, local)
        body: Dict[str, Any] = {"id": full, "name": full, "value": str(value), "scope": scope}
        if encrypt:
            body["secret"] = True
        if ttl:
            body["ttl"] = ttl
        self._call("PUT", self._key_path(name, local), body=body)
        return True

    def delete_value(self, name: str, local: bool = True, scope: str = SYSTEM_SCOPE) -> bool:
        """Deletes a value. Returns `False` if it doesn't exist or can't be deleted. Raises `DatastoreError` if the
        pack may not delete it.
        """
        self._check_scope(scope)
        try:
            self._call("DELETE", self._key_path(name, local), query={"scope": scope})
        except DatastoreError as error:
            if error.refuses_pack():
                raise
            if error.status != 404:
                self._logger.warning("Could not delete the datastore item %s: %s", name, error)
            return False
        return True

    def get_api_client(self) -> "Client":
        """Returns a client for the API: StackStorm's own, if the pack requires it, or else the one of this SDK."""
        from st2client.client import Client

        return Client(api_url=self._api_url, token=self._auth_token())

    def _auth_token(self) -> Optional[str]:
        return self._token or os.environ.get("ST2_ACTION_AUTH_TOKEN")

    @staticmethod
    def _check_scope(scope: str) -> None:
        if scope != SYSTEM_SCOPE:
            raise ValueError("Scope %s is unsupported." % scope)

    def _key_path(self, name: str, local: bool) -> str:
        from urllib.parse import quote

        return "/keys/" + quote(self._full_name(name, local), safe=":")

    def _call(
        self, method: str, path: str, query: Optional[Dict[str, Any]] = None, body: Optional[Dict[str, Any]] = None
    ) -> Any:
        # Imported here, because few actions use the datastore.
        import http.client
        from urllib.parse import urlencode

        from st2common.util import local_api

        target = path
        given = {name: value for name, value in (query or {}).items() if value is not None}
        if given:
            target += "?" + urlencode(given)
        headers = {"Accept": "application/json"}
        token = self._auth_token()
        if token:
            headers["X-Auth-Token"] = token
        data = None
        if body is not None:
            data = json.dumps(body).encode("utf-8")
            headers["Content-Type"] = "application/json"
        connection, base = local_api.connect(self._api_url, TIMEOUT_SECONDS)
        try:
            connection.request(method, base + target, body=data, headers=headers)
            answer = connection.getresponse()
            text = answer.read().decode("utf-8", "replace")
        except (OSError, http.client.HTTPException) as error:
            # Hides the original traceback, which doesn't help the author of an action.
            raise DatastoreError("%s %s: %s" % (method, path, error or type(error).__name__)) from None
        finally:
            connection.close()
        if answer.status >= 300:
            raise DatastoreError(_fault(answer.status, answer.reason, text), answer.status)
        return json.loads(text) if text else None


def _fault(status: int, reason: str, text: str) -> str:
    try:
        message = json.loads(text)["faultstring"]
    except (ValueError, KeyError, TypeError):
        message = text[:200]
    return "%d %s: %s" % (status, reason, message)
