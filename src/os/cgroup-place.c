#include "os/cgroup-place.h"

#include <errno.h>

#include "base/buffer.h"

static const struct {
        const char *controller;
        CgroupPart part;
} controllers[] = {
        {"name=systemd", CGROUP_TRACKING},
        {"memory", CGROUP_MEMORY},
        {"pids", CGROUP_PIDS},
        {"cpu", CGROUP_CPU},
};

void cgroup_place_deinit(CgroupPlace *place) {
        free(place->top);
        free(place->own);
        *place = (CgroupPlace){0};
}

void cgroup_places_deinit(CgroupPlaces *places) {
        for (size_t i = 0; i < CGROUP_PARTS; i++)
                cgroup_place_deinit(&places->legacy[i]);
        cgroup_place_deinit(&places->unified);
}

/* The path of the asking process's group in the hierarchy: of the line "N:controllers:path". "" when there is none. */
static Slice own_path(Slice self_cgroup, const char *controller) {
        Slice line;

        if (!self_cgroup.data)
                return slice_from("");
        while (slice_split(&self_cgroup, '\n', &line)) {
                Slice number, list;

                if (!slice_split(&line, ':', &number) || !line.data || !slice_split(&line, ':', &list) || !line.data)
                        continue;
                if (controller ? slice_find_word(list, ',', slice_from(controller)) >= 0 : list.length == 0)
                        return line;
        }
        return slice_from("");
}

/* Undoes mountinfo's \040 and the like. */
static int append_unescaped(Buffer *to, Slice text) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < text.length; i++) {
                const char *c = text.data + i;

                if (*c == '\\' && text.length - i > 3 && c[1] >= '0' && c[1] <= '3' && c[2] >= '0' && c[2] <= '7' &&
                    c[3] >= '0' && c[3] <= '7') {
                        r = buffer_append_byte(to, (char)((c[1] - '0') * 64 + (c[2] - '0') * 8 + (c[3] - '0')));
                        i += 3;
                } else {
                        r = buffer_append_byte(to, *c);
                }
        }
        return r;
}

bool mount_line_parse(Slice line, MountLine *ret) {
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
        *ret = (MountLine){fields[3], fields[4], type, line, fields[2]};
        return true;
}

char *mount_line_point(const MountLine *mount) {
        _cleanup_buffer_ Buffer path = BUFFER_INIT;

        return append_unescaped(&path, mount->point) < 0 ? NULL : buffer_steal_string(&path, NULL);
}

Slice cgroup_below_mount(Slice path, Slice root) {
        if (slice_equals(root, slice_from("/")))
                root.length = 0;
        if (path.length < root.length || memcmp(path.data, root.data, root.length) != 0)
                return slice_from("");
        path = (Slice){path.data + root.length, path.length - root.length};
        if (path.length < 2 || path.data[0] != '/' || (path.length >= 3 && memcmp(path.data, "/..", 3) == 0))
                return slice_from("");
        return path;
}

static int set_place(CgroupPlace *place, bool unified, Slice root, Slice mount_point, Slice path) {
        _cleanup_buffer_ Buffer top = BUFFER_INIT, own = BUFFER_INIT;
        Slice below = cgroup_below_mount(path, root);
        _cleanup_free_ char *top_string = NULL, *own_string = NULL;

        if (append_unescaped(&top, mount_point) < 0 || append_unescaped(&own, mount_point) < 0 ||
            (below.length > 0 && buffer_append(&own, below.data, below.length) < 0))
                return -ENOMEM;
        top_string = buffer_steal_string(&top, NULL);
        own_string = buffer_steal_string(&own, NULL);
        if (!top_string || !own_string)
                return -ENOMEM;
        cgroup_place_deinit(place);
        *place = (CgroupPlace){unified, take_ptr(top_string), take_ptr(own_string)};
        return 0;
}

/* Sets `place` if the mount is of the hierarchy with that controller, or for NULL of version 2. */
static int take_mount(CgroupPlace *place, const MountLine *mount, const char *controller, Slice self_cgroup) {
        if (!slice_equals(mount->type, slice_from(controller ? "cgroup" : "cgroup2")) ||
            (controller && slice_find_word(mount->options, ',', slice_from(controller)) < 0))
                return 0;
        return set_place(place, !controller, mount->root, mount->point, own_path(self_cgroup, controller));
}

static int read_mount(CgroupPlaces *places, Slice line, Slice self_cgroup) {
        MountLine mount;

        if (!mount_line_parse(line, &mount))
                return 0;
        for (size_t i = 0; i < ARRAY_SIZE(controllers); i++) {
                int r = take_mount(&places->legacy[controllers[i].part], &mount, controllers[i].controller, self_cgroup);

                if (r < 0)
                        return r;
        }
        return take_mount(&places->unified, &mount, NULL, self_cgroup);
}

int cgroup_place_read(Slice mountinfo, Slice self_cgroup, const char *controller, CgroupPlace *place) {
        MountLine mount;
        Slice line;

        while (mountinfo.data && slice_split(&mountinfo, '\n', &line))
                if (mount_line_parse(line, &mount) && take_mount(place, &mount, controller, self_cgroup) < 0)
                        return -ENOMEM;
        return 0;
}

int cgroup_places_read(Slice mountinfo, Slice self_cgroup, CgroupPlaces *ret) {
        _cleanup_cgroup_places_ CgroupPlaces places = {0};
        Slice line;
        int r;

        while (mountinfo.data && slice_split(&mountinfo, '\n', &line)) {
                r = read_mount(&places, line, self_cgroup);
                if (r < 0)
                        return r;
        }
        *ret = places;
        places = (CgroupPlaces){0};
        return 0;
}
