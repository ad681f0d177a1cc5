#pragma once
/* What all commands say about a machine whose kernel cannot limit memory. */

#define MEMORY_LIMITS_REASON                                                                                           \
        "the kernel's memory cgroup is off. Add cgroup_enable=memory to the kernel's command line (on a Raspberry "    \
        "Pi, in /boot/firmware/cmdline.txt), and reboot"
