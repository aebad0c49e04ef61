import contextlib
import io
import logging
import os
import tempfile
import textwrap
import unittest

from squall_host import action
from st2common.runners.utils import PackConfig


def make_action(module):
    return type("A", (), {"__module__": module, "__init__": lambda self, **_: None, "run": lambda self: 1})


class Load(unittest.TestCase):
    def load(self, text, name="some", config=None):
        self.addCleanup(setattr, PackConfig, "pack_name", None)
        with tempfile.TemporaryDirectory() as directory:
            path = os.path.join(directory, name + ".py")
            with open(path, "w", encoding="utf-8") as file:
                file.write(textwrap.dedent(text))
            return action.load({"file_path": path, "pack": "p", "config": config, "log_level": "INFO"})

    def test_the_first_class_with_run_is_taken_whatever_it_inherits(self):
        instance = self.load(
            """
            from st2common.runners.base_action import Action
            class Zeta(Action):
                def run(self): return "zeta"
            class Base(Action):
                pass
            class Alpha:
                def __init__(self, config, action_service): self.config = config
                def run(self): return "alpha"
            class Aaa:
                pass
            """,
            name="one",
        )
        self.assertEqual(instance.run(), "alpha")

    def test_old_constructors_get_the_service_afterwards(self):
        instance = self.load(
            """
            from st2actions.runners.pythonrunner import Action
            class Old(Action):
                def __init__(self, config):
                    super().__init__(config)
                    self.early = self.action_service
                def run(self): return self.config["a"]
            """,
            name="two",
            config={"a": 5},
        )
        self.assertIsNone(instance.early)
        self.assertEqual(instance.run(), 5)
        self.assertEqual(instance.action_service._action_wrapper._class_name, "Old")
        with self.assertRaisesRegex(ValueError, 'pack "p" is missing key "zz"'):
            instance.config["zz"]

    def test_a_key_that_old_constructors_miss_names_the_pack(self):
        text = """
            from st2common.runners.base_action import Action
            class Old(Action):
                def __init__(self, config):
                    super().__init__(config)
                    self.url = self.config["url"]
                def run(self): pass
            """
        with self.assertRaisesRegex(ValueError, 'pack "p" is missing key "url"'):
            self.load(text, name="early")

    def test_the_logger_is_that_of_the_action_unless_it_is_replaced(self):
        text = """
            import logging
            from st2common.runners.base_action import Action
            class %s(Action):
                logger = logging.getLogger("of the class")
                def run(self): pass
            """
        plain = text.replace('logger = logging.getLogger("of the class")', "")
        for name, source in (("PlainLogger", plain), ("ClassLogger", text)):
            instance = self.load(source % name, name=name)
            self.assertEqual((instance.logger.name, instance.logger.level), ("st2.actions.python." + name, logging.INFO))
            self.assertIs(instance.action_service.logger, instance.logger)
            instance.logger = None
            self.assertIsNone(instance.logger)

    def test_names_and_streams_of_an_action_do_not_disturb_its_logger(self):
        source = """
            import contextlib, io
            from st2common.runners.base_action import Action
            class Redirects(Action):
                _log_level = 5
                def _create_logger(self, name): return name
                def run(self):
                    with contextlib.redirect_stderr(io.StringIO()) as text:
                        self.logger.info("seen")
                    return text.getvalue()
            """
        with contextlib.redirect_stderr(io.StringIO()) as stderr:
            instance = self.load(source, name="redirects")
            self.assertEqual((instance.run(), instance._log_level), ("", 5))
        self.assertIn("seen", stderr.getvalue())

    def test_files_that_do_not_serve_say_why(self):
        with self.assertRaisesRegex(action.LoadError, "Found no classes in plugin file"):
            self.load("x = 1", name="three")
        with self.assertRaisesRegex(action.LoadError, "(?s)Traceback.*ImportError: Failed to load action class .*: no way"):
            self.load("raise ImportError('no way')", name="four")
        with self.assertRaisesRegex(action.LoadError, "SyntaxError: Failed to load action class"):
            self.load("def", name="five")

    def test_a_plain_script_is_refused_before_it_runs_unless_its_imports_may_bring_a_class(self):
        for module, output in (("time", ""), ("st2common", "purged\n")):
            with contextlib.redirect_stdout(io.StringIO()) as stdout:
                with self.assertRaisesRegex(action.LoadError, "runner_type: local-shell-script"):
                    self.load("import %s\ndef main(): print('purged')\nmain()" % module, name="purge")
            self.assertEqual(stdout.getvalue(), output)

    def test_a_script_that_exits_by_itself_runs(self):
        with self.assertRaises(SystemExit):
            self.load("import sys\nsys.exit(0)", name="exits")

    def test_a_class_needs_no_statement_at_the_top_of_its_file(self):
        for text in (
            "A = type('A', (), {'__init__': lambda self, **_: None, 'run': lambda self: 1})",
            "def make():\n class A:\n  def __init__(self, **_): pass\n  def run(self): return 1\n return A\nA = make()",
            "from %s import make_action\nA = make_action(__name__)" % __name__,
        ):
            self.assertEqual(self.load(text, name="generated").run(), 1)

    def test_a_module_in_the_common_lib_is_named_with_its_setting(self):
        with tempfile.TemporaryDirectory() as pack:
            for folder in ("actions", "lib"):
                os.mkdir(os.path.join(pack, folder))
            for name in ("pack.yaml", "lib/shop_common.py"):
                open(os.path.join(pack, name), "w").close()
            for module, expected in (("shop_common", "if content.enable_common_libs is set"), ("shop_other", "'shop_other'\n$")):
                path = os.path.join(pack, "actions", "uses_%s.py" % module)
                with open(path, "w") as file:
                    file.write("import %s\n" % module)
                with self.assertRaisesRegex(action.LoadError, expected):
                    action.import_file(path, "action")

    def test_a_file_named_like_a_library_module_harms_nobody(self):
        import json

        instance = self.load(
            """
            import json
            class A:
                def __init__(self, **kw): pass
                def run(self): return json.dumps([1])
            """,
            name="json",
        )
        self.assertEqual(instance.run(), "[1]")
        self.assertEqual(json.dumps([2]), "[2]")


if __name__ == "__main__":
    unittest.main()
