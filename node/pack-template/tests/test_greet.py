from greet import Greet
from st2tests.base import BaseActionTestCase


class GreetTest(BaseActionTestCase):
    action_cls = Greet

    def test_greeting_contains_name(self):
        self.assertEqual(self.get_action_instance().run(name="Ana"), "Hello, Ana!")
