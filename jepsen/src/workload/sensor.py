"""Sensors that write to a ledger while they run. Some also send events."""

import os
import socket
import time

from st2reactor.sensor.base import PollingSensor

LEDGER = "@LEDGER@"
POLLS_PER_EVENT = 4


class Running(PollingSensor):
    sends_events = False
    polls = 0

    def setup(self):
        self.set_poll_interval(0.1)
        # The start tells processes with the same id apart: a busy machine uses all of them within minutes.
        self.owner = "%s:%d:%.2f" % (socket.gethostname(), os.getpid(), time.clock_gettime(time.CLOCK_BOOTTIME))

    def poll(self):
        name = type(self).__name__
        with open(LEDGER, "a") as ledger:
            ledger.write("%s %s %.2f\n" % (name, self.owner, time.clock_gettime(time.CLOCK_BOOTTIME)))
        if self.sends_events and self.polls % POLLS_PER_EVENT == 0:
            self.sensor_service.dispatch("lab.event", {"sensor": name, "owner": self.owner})
        self.polls += 1

    def cleanup(self):
        pass

    def add_trigger(self, trigger):
        pass

    def update_trigger(self, trigger):
        pass

    def remove_trigger(self, trigger):
        pass


class Quiet(Running):
    pass


class First(Running):
    sends_events = True


class Second(Running):
    sends_events = True
