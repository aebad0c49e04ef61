import time
from concurrent.futures import ThreadPoolExecutor

from st2reactor.sensor.base import Sensor


class Flood(Sensor):
    """Dispatches as many events as the datastore key `flood` says, once that key is set."""

    def run(self):
        while not (count := self.sensor_service.get_value("flood", local=False)):
            time.sleep(0.1)
        # Each call waits for its commit, so one thread is too slow to flood a cluster.
        with ThreadPoolExecutor(16) as threads:
            list(threads.map(lambda n: self.sensor_service.dispatch("flood.event", {"number": n}), range(int(count))))
        while True:
            time.sleep(60)

    def setup(self):
        pass

    def cleanup(self):
        pass

    def add_trigger(self, trigger):
        pass

    def update_trigger(self, trigger):
        pass

    def remove_trigger(self, trigger):
        pass
