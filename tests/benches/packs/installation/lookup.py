import json
import urllib.request

from st2common.runners.base_action import Action


class Lookup(Action):
    def run(self, url):
        with urllib.request.urlopen(url, timeout=60) as response:
            return json.load(response)
