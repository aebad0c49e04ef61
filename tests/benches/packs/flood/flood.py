import time

from st2reactor.sensor.base import Sensor


class Flood(Sensor):
    """Dispatches as many events as the datastore key `flood` says, once that key is set."""

    def run(self):
        while not (count := self.sensor_service.get_value("flood", local=False)):
            time.sleep(0.1)
        for number in range(int(count)):
            self.sensor_service.dispatch("flood.event", {"number": number})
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
