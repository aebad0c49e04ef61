"""Base class of resources, and the managers that read and write them through the API."""

import functools
import json
import os
from typing import Any, Callable, Dict, Iterator, List, Optional, Sequence, Tuple, Type, Union
from urllib.parse import quote

from st2client.utils.httpclient import Authorities, BasicAuth, HTTPClient, Response

__all__ = [
    "ActionAliasExecutionManager", "ActionAliasResourceManager", "ActionResourceManager", "AsyncRequest",
    "ConfigManager", "ExecutionResourceManager", "InquiryResourceManager", "KeyValuePairResourceManager",
    "PackResourceManager", "Resource", "ResourceManager", "ServiceRegistryGroupsManager",
    "ServiceRegistryMembersManager", "StreamManager", "TriggerInstanceResourceManager", "WebhookManager",
    "Workflow", "WorkflowManager", "add_auth_token_to_kwargs_from_env", "parse_api_response",
]

# Options of the request, as opposed to parameters of the query.
_OPTIONS = ("token", "api_key", "headers", "auth", "timeout", "verify")


def add_auth_token_to_kwargs_from_env(func: Callable[..., Any]) -> Callable[..., Any]:
    """Decorator for methods of packs' own managers: `token` and `api_key` default to those in the environment."""

    @functools.wraps(func)
    def with_credentials(*arguments: Any, **options: Any) -> Any:
        for name, variable in (("token", "ST2_AUTH_TOKEN"), ("api_key", "ST2_API_KEY")):
            value = options.get(name) or os.environ.get(variable)
            if value:
                options[name] = value
        return func(*arguments, **options)

    return with_credentials


def parse_api_response(response: Response) -> Any:
    return json.loads(response.content)


class Resource:
    """Resource of the API, with its fields as attributes."""

    _alias: Optional[str] = None
    _display_name: Optional[str] = None
    _plural: Optional[str] = None
    _plural_display_name: Optional[str] = None
    _url_path: Optional[str] = None
    # Fields that `repr` shows.
    _repr_attributes: Sequence[str] = ()

    def __init__(self, *_args: Any, **attributes: Any) -> None:
        for name, value in attributes.items():
            setattr(self, name, value)

    def to_dict(self, exclude_attributes: Optional[List[str]] = None) -> Dict[str, Any]:
        left_out = exclude_attributes or ()
        return {name: value for name, value in self.__dict__.items() if name not in left_out and not name.startswith("__")}

    def serialize(self) -> Dict[str, Any]:
        """Returns the fields to send, which are the attributes without a leading underscore."""
        return {name: value for name, value in self.__dict__.items() if not name.startswith("_")}

    @classmethod
    def deserialize(cls, doc: Union[Dict[str, Any], str, bytes]) -> "Resource":
        return cls(**(json.loads(doc) if isinstance(doc, (str, bytes)) else doc))

    @classmethod
    def get_alias(cls) -> str:
        return cls._alias or cls.__name__

    @classmethod
    def get_display_name(cls) -> str:
        return cls._display_name or cls.__name__

    @classmethod
    def get_plural_name(cls) -> str:
        return cls._plural or cls.__name__ + "s"

    @classmethod
    def get_plural_display_name(cls) -> str:
        return cls._plural_display_name or cls.get_plural_name()

    @classmethod
    def get_url_path_name(cls) -> str:
        return cls._url_path or cls.get_plural_name().lower()

    def __repr__(self) -> str:
        if not self._repr_attributes:
            return super().__repr__()
        fields = ("%s=%s" % (name, getattr(self, name, None)) for name in self._repr_attributes)
        return "<%s %s>" % (type(self).__name__, ",".join(fields))


class AsyncRequest(Resource):
    """Work that the API has started, with its `execution_id`."""


class Workflow(Resource):
    pass


class ResourceManager:
    """Access to one kind of resource. `endpoint` is the URL of the service, or a client for it."""

    def __init__(
        self,
        resource: Type[Resource],
        endpoint: Union[str, HTTPClient],
        cacert: Authorities = None,
        debug: bool = False,
        basic_auth: BasicAuth = None,
    ) -> None:
        self.resource = resource
        self.client = HTTPClient(endpoint, cacert, debug, basic_auth) if isinstance(endpoint, str) else endpoint
        self.endpoint = self.client.root
        self.cacert = self.client.cacert
        self.debug = self.client.debug
        self.basic_auth = self.client.basic_auth

    @staticmethod
    def handle_error(response: Response) -> None:
        """Raises `HTTPError`, with the API's message, if the request has failed."""
        response.raise_for_status()

    @property
    def path(self) -> str:
        return "/" + self.resource.get_url_path_name()

    def get_all(
        self,
        limit: Optional[int] = None,
        pack: Optional[str] = None,
        prefix: Optional[str] = None,
        user: Optional[str] = None,
        offset: Optional[int] = None,
        params: Optional[Dict[str, Any]] = None,
        **options: Any
    ) -> List[Any]:
        """Returns the resources that match the filters. Keyword arguments other than the request's options are also
        filters.
        """
        sent = _take_options(options)
        own = dict(options, limit=limit, pack=pack, prefix=prefix, user=user, offset=offset)
        query = dict(params or {}, **{name: value for name, value in own.items() if value})
        answer = self._checked(self.client.get(self.path, params=query, **sent))
        return [self.resource.deserialize(item) for item in answer.json()]

    def get_by_id(self, id: str, **options: Any) -> Any:  # noqa: A002 - the name that packs use
        """Returns the resource, or `None` if it doesn't exist."""
        return self._one(self.client.get(self._item(id), **options))

    def get_by_ref_or_id(self, ref_or_id: str, **options: Any) -> Any:
        return self.get_by_id(ref_or_id, **options)

    def get_property(self, id_: str, property_name: str, self_deserialize: bool = True, **options: Any) -> Any:
        sent = _take_options(options)
        answer = self.client.get("%s/%s/" % (self._item(id_), property_name), params=_params(options), **sent)
        if answer.status_code == 404:
            return None
        found = self._checked(answer).json()
        if self_deserialize:
            return [self.resource.deserialize(item) for item in found]
        return found

    def query(self, **query: Any) -> List[Any]:
        return self.query_with_count(**query)[0]

    def query_with_count(self, **query: Any) -> Tuple[List[Any], Optional[int]]:
        """Returns the resources, and the total number of matches."""
        options = _take_options(query)
        answer = self.client.get(self.path + "/", params=_params(query), **options)
        if answer.status_code == 404:
            return [], None
        self._checked(answer)
        count = answer.headers.get("X-Total-Count")
        return [self.resource.deserialize(item) for item in answer.json()], int(count) if count else None

    def get_by_name(self, name: str, **query: Any) -> Any:
        """Returns the resource with this name, or `None`. Raises an error if there are several."""
        found = self.query(name=name, **query)
        if len(found) > 1:
            kind = self.resource.__name__.lower()
            raise Exception('More than one %s named "%s" are found.' % (kind, name))
        return found[0] if found else None

    def create(self, instance: Resource, **options: Any) -> Any:
        return self._made(self.client.post(self.path, instance.serialize(), **options))

    def update(self, instance: Any, **options: Any) -> Any:
        return self._made(self.client.put(self._item(instance.id), instance.serialize(), **options))

    def delete(self, instance: Any, **options: Any) -> bool:
        """Deletes a resource. One that doesn't exist counts as deleted."""
        self.delete_by_id(instance.id, **options)
        return True

    def delete_by_id(self, instance_id: str, **options: Any) -> Any:
        """Deletes a resource. Returns the API's response, or `True` if it is empty. For a resource that doesn't exist,
        the response has a `faultstring`.
        """
        answer = self.client.delete(self._item(instance_id), **options)
        if answer.status_code not in (200, 204, 404):
            answer.raise_for_status()
        return (answer.json() if answer.text else None) or True

    def delete_action(self, instance: Any, remove_files: bool, **options: Any) -> bool:
        """Deletes an action, and with `remove_files` also its files."""
        return self.delete(instance, data={"remove_files": remove_files}, **options)

    def clone(self, source_ref: str, dest_pack: str, dest_action: str, overwrite: bool = False, **options: Any) -> Any:
        """Copies an action."""
        body = {"dest_pack": dest_pack, "dest_action": dest_action, "overwrite": overwrite}
        return self._made(self.client.post("%s/clone" % self._item(source_ref), body, **options))

    def _item(self, id_: Any) -> str:
        return "%s/%s" % (self.path, quote(str(id_), safe=":"))

    @staticmethod
    def _checked(answer: Response) -> Response:
        answer.raise_for_status()
        return answer

    def _made(self, answer: Response) -> Any:
        return self.resource.deserialize(self._checked(answer).json())

    def _one(self, answer: Response) -> Any:
        return None if answer.status_code == 404 else self._made(answer)


class ActionResourceManager(ResourceManager):
    """Manager of actions."""

    def get_entrypoint(self, ref_or_id: str, **options: Any) -> str:
        """Returns the content of the action's entry point."""
        path = "%s/views/entry_point/%s" % (self.path, quote(ref_or_id))
        return self._checked(self.client.get(path, **options)).text


class ExecutionResourceManager(ResourceManager):
    """Manager of executions."""

    def re_run(
        self,
        execution_id: str,
        parameters: Optional[Dict[str, Any]] = None,
        tasks: Optional[List[str]] = None,
        no_reset: Optional[List[str]] = None,
        delay: Optional[int] = None,
        after_rollback: Optional[str] = None,
        **options: Any
    ) -> Any:
        wanted = tasks or []
        unknown = sorted(set(no_reset or []) - set(wanted))
        if unknown:
            raise ValueError("no_reset has tasks that are not run again: %s" % ", ".join(unknown))
        body = {
            "parameters": parameters or {},
            "tasks": wanted,
            "reset": sorted(set(wanted) - set(no_reset or [])),
            "delay": delay or 0,
        }
        if after_rollback:
            body["after_rollback"] = after_rollback
        return self._made(self.client.post("%s/re_run" % self._item(execution_id), body, **options))

    def pause(self, execution_id: str, **options: Any) -> Any:
        return self._made(self.client.put(self._item(execution_id), {"status": "pausing"}, **options))

    def resume(self, execution_id: str, **options: Any) -> Any:
        return self._made(self.client.put(self._item(execution_id), {"status": "resuming"}, **options))

    def get_output(self, execution_id: str, output_type: Optional[str] = None, **options: Any) -> str:
        params = _with_params(options, output_type=output_type or None)
        return self._checked(self.client.get("%s/output" % self._item(execution_id), params=params, **options)).text

    def get_result(self, execution_id: str, **options: Any) -> str:
        return self._checked(self.client.get("%s/result" % self._item(execution_id), **options)).text

    def get_children(self, execution_id: str, depth: int = -1, **options: Any) -> List[Any]:
        params = _with_params(options, depth=depth or None)
        answer = self.client.get("%s/children" % self._item(execution_id), params=params, **options)
        return [self.resource.deserialize(item) for item in self._checked(answer).json()]


class InquiryResourceManager(ResourceManager):
    """Manager of inquiries."""

    def respond(self, inquiry_id: str, inquiry_response: Any, **options: Any) -> Any:
        body = {"id": inquiry_id, "response": inquiry_response}
        return self._made(self.client.put(self._item(inquiry_id), body, **options))


class KeyValuePairResourceManager(ResourceManager):
    """Manager of key-value pairs in the datastore."""

    def get_by_name(self, name: str, token: Any = None, **query: Any) -> Any:
        """Returns the key-value pair; an empty list if there is none, as in StackStorm's client."""
        options = _take_options(query)
        answer = self.client.get(self._item(name) + "/", token=token, params=_params(query), **options)
        return [] if answer.status_code == 404 else self._one(answer)

    def create(self, instance: Resource, **options: Any) -> Any:
        return self.update(instance, **options)

    def delete(self, instance: Any, **options: Any) -> bool:
        """Deletes a pair in its own scope, unless `params` names one."""
        params = _with_params(options, scope=getattr(instance, "scope", None), user=getattr(instance, "user", None))
        self.delete_by_id(instance.name, params=params, **options)
        return True


class PackResourceManager(ResourceManager):
    """Manager of packs."""

    def install(
        self, packs: List[str], force: bool = False, skip_dependencies: bool = False, **options: Any
    ) -> Any:
        body = {"packs": packs, "force": force, "skip_dependencies": skip_dependencies}
        return self._started(self.client.post(self.path + "/install", body, **options))

    def remove(self, packs: List[str], **options: Any) -> Any:
        return self._started(self.client.post(self.path + "/uninstall", {"packs": packs}, **options))

    def search(self, args: Any, ignore_errors: bool = False, **options: Any) -> Any:
        """Searches the pack index for `args.query`, or returns the pack `args.pack`."""
        query, pack = getattr(args, "query", None), getattr(args, "pack", None)
        body = {"query": query} if query or pack is None else {"pack": pack}
        answer = self.client.post(self.path + "/index/search", body, **options)
        if ignore_errors and not answer.ok:
            return None
        found = self._checked(answer).json()
        if isinstance(found, list):
            return [self.resource.deserialize(item) for item in found]
        return self.resource.deserialize(found) if found else None

    def register(self, packs: Optional[List[str]] = None, types: Optional[List[str]] = None, **options: Any) -> Any:
        body: Dict[str, Any] = {}
        if types:
            body["types"] = types
        if packs:
            body["packs"] = packs
        return self._made(self.client.post(self.path + "/register", body, **options))

    def _started(self, answer: Response) -> Any:
        return AsyncRequest.deserialize(self._checked(answer).json())


class TriggerInstanceResourceManager(ResourceManager):
    """Manager of trigger instances."""

    def re_emit(self, trigger_instance_id: str, **options: Any) -> Any:
        return self._checked(self.client.post("%s/re_emit" % self._item(trigger_instance_id), None, **options)).json()


class _MatchingManager(ResourceManager):
    def match(self, instance: Resource, **options: Any) -> Tuple[Any, str]:
        """Returns the alias that matches a command, and the format that it matches."""
        found = self._checked(self.client.post(self.path + "/match", instance.serialize(), **options)).json()
        return self.resource.deserialize(found["actionalias"]), found["representation"]


class WebhookManager(_MatchingManager):
    """Manager of webhooks."""

    def post_generic_webhook(
        self, trigger: str, payload: Optional[Dict[str, Any]] = None, trace_tag: Optional[str] = None, **options: Any
    ) -> Any:
        headers = dict(options.pop("headers", None) or {})
        if trace_tag:
            headers["St2-Trace-Tag"] = trace_tag
        body = {"trigger": trigger, "payload": payload or {}}
        return self._checked(self.client.post("/webhooks/st2", body, headers=headers, **options)).json()


class WorkflowManager(ResourceManager):
    """Manager of workflow definitions."""

    def __init__(
        self, endpoint: Union[str, HTTPClient], cacert: Authorities = None, debug: bool = False, basic_auth: BasicAuth = None
    ) -> None:
        super().__init__(Workflow, endpoint, cacert, debug, basic_auth)

    def inspect(self, definition: str, **options: Any) -> List[Dict[str, Any]]:
        """Returns the errors in a definition."""
        if not isinstance(definition, str):
            raise TypeError("Workflow definition is not type of string.")
        headers = dict(options.pop("headers", None) or {}, **{"Content-Type": "text/plain"})
        return self._checked(self.client.post_raw("/workflows/inspect", definition, headers=headers, **options)).json()


class ActionAliasResourceManager(_MatchingManager):
    """Manager of action aliases."""


class ActionAliasExecutionManager(ResourceManager):
    """Manager of executions started by a chat command."""

    def match_and_execute(self, instance: Resource, **options: Any) -> Any:
        """Runs the command and returns the first execution, with the message for the chat. A command can start several.
        """
        answer = self.client.post("/aliasexecution/match_and_execute", instance.serialize(), **options)
        return self.resource.deserialize(self._checked(answer).json()["results"][0])


class ConfigManager(ResourceManager):
    """Manager of packs' configurations."""

    def update(self, instance: Any, **options: Any) -> Any:
        return self._made(self.client.put(self._item(instance.pack), instance.values, **options))


class ServiceRegistryGroupsManager(ResourceManager):
    """Manager of the service registry's groups."""

    def list(self, **options: Any) -> List[Any]:
        groups = self._checked(self.client.get(self.path, **options)).json()["groups"]
        return [self.resource(group_id=group) for group in groups]


class ServiceRegistryMembersManager(ResourceManager):
    """Manager of the service registry's members."""

    def list(self, group_id: str, **options: Any) -> List[Any]:
        path = "/service_registry/groups/%s/members" % quote(group_id)
        members = self._checked(self.client.get(path, **options)).json()["members"]
        return [self.resource(**dict(member, group_id=group_id)) for member in members]


class StreamManager(ResourceManager):
    """Client of the event stream (server-sent events)."""

    def __init__(
        self, endpoint: Union[str, HTTPClient], cacert: Authorities = None, debug: bool = False, basic_auth: BasicAuth = None
    ) -> None:
        super().__init__(Resource, endpoint, cacert, debug, basic_auth)

    def listen(
        self, events: Any = None, end_event: Optional[str] = None, end_execution_id: Optional[str] = None, **options: Any
    ) -> Iterator[Dict[str, Any]]:
        """Yields the payloads of the events until the stream ends. It ends after the event `end_event` that reports the
        completion of the execution `end_execution_id`.
        """
        names = [events] if isinstance(events, str) else list(events or [])
        params = _with_params(options, events=",".join(names) or None, end_event=end_event, end_execution_id=end_execution_id)
        data: List[str] = []
        for line in self.client.lines("/stream", params=params, **options):
            if line.startswith("data:"):
                data.append(line[5:].lstrip())
            elif not line and data:
                text, data = "\n".join(data), []
                if text:
                    yield json.loads(text)


def _take_options(query: Dict[str, Any]) -> Dict[str, Any]:
    return {name: query.pop(name) for name in _OPTIONS if name in query}


def _params(query: Dict[str, Any]) -> Dict[str, Any]:
    """Returns the parameters of a query, which are given as keyword arguments or in the argument `params`."""
    return dict(query.pop("params", None) or {}, **query)


def _with_params(options: Dict[str, Any], **defaults: Any) -> Dict[str, Any]:
    """Takes `params` out of the options, and returns it with defaults."""
    return {**defaults, **(options.pop("params", None) or {})}
