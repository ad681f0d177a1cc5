#pragma once
/* One line of /proc/self/mountinfo. */
#include "base/str.h"

typedef struct MountLine {
        Slice root, point, type, options;
} MountLine;

/* "36 35 98:0 /root /mount/point rw,noatime master:1 - cgroup cgroup rw,memory". Borrows `line`. */
static inline bool mount_line_parse(Slice line, MountLine *ret) {
        Slice fields[5], field, type, source;

        for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
                if (!line.data || !slice_split(&line, ' ', &fields[i]))
                        return false;
        do
                if (!line.data || !slice_split(&line, ' ', &field))
                        return false;
        while (!slice_equals(field, slice_from("-")));
        if (!line.data || !slice_split(&line, ' ', &type) || !line.data || !slice_split(&line, ' ', &source) ||
            !line.data)
                return false;
        *ret = (MountLine){fields[3], fields[4], type, line};
        return true;
}
