"""Loading of an action's class from its file, and its construction."""

import importlib.util
import logging
import os
import sys
from importlib.machinery import ModuleSpec, SourceFileLoader
from types import CodeType, ModuleType
from typing import TYPE_CHECKING, Any, Dict, List, Optional

from squall_host import pending_packages, plain_script, tracebacks
from squall_host.action_files import ActionFile, ActionFiles, stamps
from st2common.runners.base_action import Action
from st2common.runners.utils import LazyLogger, PackConfig

__all__ = ["load", "construct", "import_file", "load_text", "LoadError"]

if TYPE_CHECKING:
    from st2common.services.datastore import ActionDatastoreService, KeyValuePair


class LoadError(Exception):
    """The file contains no usable action. The text describes why, with the traceback of the original error."""


class ActionWrapper:
    """Information about the action that its service uses."""

    def __init__(self, pack: str, class_name: str, log_level: str, user: Optional[str]) -> None:
        self._pack = pack
        self._class_name = class_name
        self._log_level = log_level
        self._user = user


class ActionService:
    """Object that actions get as `action_service`."""

    logger: logging.Logger = LazyLogger(  # type: ignore[assignment]
        lambda service: (service._action_wrapper._class_name, service._action_wrapper._log_level)
    )

    def __init__(self, wrapper: ActionWrapper) -> None:
        LazyLogger.stream = sys.stderr
        self._action_wrapper = wrapper
        self._datastore_service: Optional["ActionDatastoreService"] = None

    @property
    def datastore_service(self) -> "ActionDatastoreService":
        if self._datastore_service is None:
            from st2common.services.datastore import ActionDatastoreService

            wrapper = self._action_wrapper
            self._datastore_service = ActionDatastoreService(self.logger, wrapper._pack, wrapper._class_name)
        return self._datastore_service

    def get_user_info(self) -> Dict[str, Any]:
        return self.datastore_service.get_user_info()

    def list_values(
        self, local: bool = True, prefix: Optional[str] = None, limit: Optional[int] = None, offset: Optional[int] = None
    ) -> "List[KeyValuePair]":
        return self.datastore_service.list_values(local=local, prefix=prefix, limit=limit, offset=offset)

    def get_value(self, name: str, local: bool = True, scope: str = "system", decrypt: bool = False) -> Optional[str]:
        return self.datastore_service.get_value(name=name, local=local, scope=scope, decrypt=decrypt)

    def set_value(
        self,
        name: str,
        value: Any,
        ttl: Optional[int] = None,
        local: bool = True,
        scope: str = "system",
        encrypt: bool = False,
    ) -> bool:
        return self.datastore_service.set_value(
            name=name, value=value, ttl=ttl, local=local, scope=scope, encrypt=encrypt
        )

    def delete_value(self, name: str, local: bool = True, scope: str = "system") -> bool:
        return self.datastore_service.delete_value(name=name, local=local, scope=scope)


def load(request: Dict[str, Any], files: Optional[ActionFiles] = None) -> Any:
    """Loads the action's class and returns an instance. `files` are those that the warm interpreter keeps."""
    path = request["file_path"]
    cls = _find_class(path, files)
    if Action not in cls.__mro__:
        try:
            Action.register(cls)
        except (RuntimeError, TypeError):
            # The class is a base class of `Action`, so `isinstance` holds without registration.
            pass
    log_level = (request.get("log_level") or "debug").lower()
    wrapper = ActionWrapper(request["pack"], cls.__name__, log_level, request.get("user"))
    service = ActionService(wrapper)
    PackConfig.pack_name = request["pack"]
    return construct(cls, request.get("config") or {}, service)


def construct(cls: Any, config: Optional[Dict[str, Any]], service: Any) -> Any:
    """Creates an instance of the action's class. Older classes, whose constructors take no service, get it afterwards.
    """
    try:
        return cls(config=config, action_service=service)
    except TypeError as error:
        if "unexpected keyword argument 'action_service'" not in str(error):
            raise
    # Both have the same logger, with the level of the one that creates it last: the action, which doesn't know any.
    getattr(service, "logger", None)
    # Outside the `except` block, so that an error here is not chained to the one that was caught.
    instance = cls(config=config)
    instance.action_service = service
    own: Any = getattr(instance, "config", None)
    if hasattr(own, "pack_name"):
        own.pack_name = service._action_wrapper._pack
    return instance


def _find_class(path: str, files: Optional[ActionFiles]) -> type:
    module = import_file(path, "action", files)
    found = [name for name, member in vars(module).items() if _is_action(member, module)]
    if not found:
        raise _no_class_error(path)
    return getattr(module, min(found))


def _no_class_error(path: str) -> LoadError:
    reason = 'Found no classes in plugin file "%s" matching requirements.' % path
    return LoadError(load_text("action", path, reason) + plain_script.ADVICE)


def _is_action(member: Any, module: ModuleType) -> bool:
    """Returns `True` if the member is a class of this module with a method `run`, its own or an inherited one."""
    return (
        isinstance(member, type)
        and member.__module__ == module.__name__
        and callable(getattr(member, "run", None))
        and "run" not in getattr(member, "__abstractmethods__", ())
    )


def import_file(path: str, what: str, files: Optional[ActionFiles] = None) -> ModuleType:
    """Imports the file as a module. `what` is `action` or `sensor`, for error messages and the module's name."""
    if files and not path.endswith(".py"):
        # The creation of an extension module already runs its code.
        files.close()
        files = None
    kept = files.find(path) if files else None
    known = stamps(path) if files and not kept else []
    name = kept.name if kept else _module_name(path, what)
    spec = _spec(name, path)
    if spec is None or spec.loader is None:
        raise LoadError(load_text(what, path, "it is not a Python file"))
    if kept:
        # Otherwise, the next line computes it.
        spec.cached = kept.cached
    module = importlib.util.module_from_spec(spec)
    # Pickling and the resolution of annotations look the module up by name.
    sys.modules[name] = module
    try:
        code = kept.code if kept else _read_code(spec, files)
        if what == "action" and code and not kept and plain_script.is_plain_script(code, path):
            raise _no_class_error(path)
        if files:
            if code and not kept:
                files.keep(path, known, ActionFile(name, spec.cached, code))
            files.close()
        if code:
            exec(code, vars(module))
        else:
            # An extension module.
            spec.loader.exec_module(module)
    except Exception as error:
        if files:
            # Tracebacks import modules, too.
            files.close()
        if isinstance(error, LoadError):
            raise
        trace = tracebacks.text(error, whole_if_ours=False)
        reason = str(error) + _common_lib_advice(error, path)
        raise LoadError(load_text(what, path, reason, trace, type(error).__name__)) from error
    if "oslo_config.cfg" in sys.modules:
        # The real oslo.config doesn't know StackStorm's settings.
        from squall_host import settings

        settings.offer()
    return module


def _spec(name: str, path: str) -> Optional[ModuleSpec]:
    if not path.endswith(".py"):
        return importlib.util.spec_from_file_location(name, path)
    # Saves the import system from looking for the loader, and for submodules.
    loader = SourceFileLoader(name, path)
    return importlib.util.spec_from_file_location(name, path, loader=loader, submodule_search_locations=None)


def _read_code(spec: ModuleSpec, files: Optional[ActionFiles]) -> Optional[CodeType]:
    """Returns a module's bytecode, or `None` for extension modules."""
    read = spec.loader.get_code  # type: ignore[union-attr]
    if not files:
        return read(spec.name)
    # The file's encoding and warnings about its syntax can import modules.
    path = list(sys.path)
    sys.path[:] = files.own_path
    try:
        return read(spec.name)
    finally:
        sys.path[:] = path


def _common_lib_advice(error: Exception, path: str) -> str:
    """Returns how to import the missing module, if the folder `lib` of the file's pack has it."""
    if not isinstance(error, ModuleNotFoundError) or not error.name:
        return ""
    pack = os.path.dirname(os.path.abspath(path))
    while not os.path.isfile(os.path.join(pack, "pack.yaml")):
        if pack == os.path.dirname(pack):
            return ""
        pack = os.path.dirname(pack)
    lib = os.path.join(pack, "lib")
    module = os.path.join(lib, error.name.split(".")[0])
    if lib in sys.path or not (os.path.isdir(module) or os.path.isfile(module + ".py")):
        return ""
    return " (the pack's folder lib has it; actions and sensors import from there if content.enable_common_libs is set)"


def _module_name(path: str, what: str) -> str:
    """Returns the name of the file, with a suffix if another module has that name.

    Files of packs often have the names of modules that they use, such as `actions/email.py` or `sensors/http.py`.
    Importing such a name must still find the other module.
    """
    name = os.path.splitext(os.path.basename(path))[0]
    if pending_packages.brings(name):
        return "%s__%s" % (name, what)
    try:
        found = None if "." in name else importlib.util.find_spec(name)
        is_taken = found is not None and not _is_same_file(found.origin, path)
    except ValueError:
        # The module is loaded, but doesn't know its origin.
        is_taken = True
    return "%s__%s" % (name, what) if is_taken else name


def _is_same_file(origin: Optional[str], path: str) -> bool:
    return origin == path or (origin is not None and os.path.realpath(origin) == os.path.realpath(path))


def load_text(what: str, path: str, reason: str, trace: str = "", kind: Optional[str] = None) -> str:
    """Formats the error for a file that can't be loaded."""
    head = (
        'Failed to load %s class from file "%s" (%s file most likely doesn\'t exist or contains invalid '
        "syntax): %s" % (what, path, what, reason)
    )
    return "%s%s%s\n" % (trace, kind + ": " if kind else "", head)
