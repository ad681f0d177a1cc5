"""Gives one unit of a host another wall clock, with libfaketime."""
import glob

from hosts import Host

OFFSET = "/etc/clock-offset"


def set_clock(host: Host, offset: str) -> None:
    """`offset` is such as "+400d". The units that have this clock see the jump at once."""
    host.sh(f"echo {offset} >{OFFSET}.new; mv {OFFSET}.new {OFFSET}")


def give_clock(host: Host, unit: str) -> None:
    """It holds from the unit's next start on. ASan's allocator must not read the clock, because libfaketime then allocates, and both hang."""
    (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    set_clock(host, "+0")
    host.write(f"/etc/systemd/system/{unit}.d/clock.conf",
               f"[Service]\nEnvironment=LD_PRELOAD={library} FAKETIME_TIMESTAMP_FILE={OFFSET} FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1\n"
               "Environment=NO_FAKE_STAT=1 ASAN_OPTIONS=verify_asan_link_order=0:allocator_release_to_os_interval_ms=-1\n")
    host.sh("systemctl daemon-reload")
