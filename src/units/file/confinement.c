#include "units/file/confinement.h"

#include <errno.h>

#include "units/file/value.h"

/*
 * `neutral`: words, between blanks, with which the option asks for nothing; "no" stands for every false boolean, "-" for a value that
 * may fail. An empty value does so, too, unless the first character is '!'.
 */
typedef struct Confinement {
        const char *name;
        const char *neutral;
} Confinement;

/* systemd.exec(5) and systemd.resource-control(5): what a service gives up. Those that only give some of it back are not here. */
static const Confinement sandbox_options[] = {
        {"AmbientCapabilities", ""},
        {"BPFProgram", ""},
        {"BindPaths", ""},
        {"BindReadOnlyPaths", ""},
        {"Capabilities", ""},
        {"CapabilityBoundingSet", "! ~"},
        {"DeviceAllow", ""},
        {"DevicePolicy", "auto"},
        {"ExtensionDirectories", ""},
        {"ExtensionImages", ""},
        {"IPAddressDeny", ""},
        {"IPCNamespacePath", ""},
        {"IPEgressFilterPath", ""},
        {"IPIngressFilterPath", ""},
        {"InaccessibleDirectories", ""},
        {"InaccessiblePaths", ""},
        {"LockPersonality", "no"},
        {"MemoryDenyWriteExecute", "no"},
        {"MountAPIVFS", "no"},
        {"MountFlags", "shared"},
        {"MountImages", ""},
        {"NetworkNamespacePath", ""},
        {"NoExecPaths", ""},
        {"PrivateDevices", "no"},
        {"PrivateIPC", "no"},
        {"PrivateMounts", "no"},
        {"PrivateNetwork", "no"},
        {"PrivatePIDs", "no"},
        {"PrivateTmp", "no"},
        {"PrivateUsers", "no"},
        {"ProcSubset", "all"},
        {"ProtectClock", "no"},
        {"ProtectControlGroups", "no"},
        {"ProtectHome", "no"},
        {"ProtectHostname", "no"},
        {"ProtectKernelLogs", "no"},
        {"ProtectKernelModules", "no"},
        {"ProtectKernelTunables", "no"},
        {"ProtectProc", "default"},
        {"ProtectSystem", "no"},
        {"ReadOnlyDirectories", ""},
        {"ReadOnlyPaths", ""},
        {"RestrictAddressFamilies", ""},
        {"RestrictFileSystems", ""},
        {"RestrictNamespaces", "no"},
        {"RestrictNetworkInterfaces", ""},
        {"RestrictRealtime", "no"},
        {"RestrictSUIDSGID", "no"},
        {"SecureBits", ""},
        {"SocketBindDeny", ""},
        {"SystemCallArchitectures", ""},
        {"SystemCallFilter", ""},
        {"TemporaryFileSystem", ""},
};

/* Of any section: who the unit is, what it is given, when it runs, and what else happens because of it. */
static const Confinement other_options[] = {
        {"AppArmorProfile", "-"},
        {"BindToDevice", ""},
        {"DynamicUser", "no"},
        {"ExecCondition", ""},
        {"ExecSearchPath", ""},
        {"ExitType", "main"},
        {"FailureAction", "none"},
        {"ImportCredential", ""},
        {"JobTimeoutAction", "none"},
        {"JoinsNamespaceOf", ""},
        {"LoadCredential", ""},
        {"LoadCredentialEncrypted", ""},
        {"OnFailureIsolate", "no"},
        {"OnFailureJobMode", "replace fail replace-irreversibly ignore-dependencies ignore-requirements"},
        {"OnSuccessJobMode", "replace fail replace-irreversibly ignore-dependencies ignore-requirements"},
        {"OpenFile", ""},
        {"PAMName", ""},
        {"PropagatesStopTo", ""},
        {"RefuseManualStart", "no"},
        {"RootDirectoryStartOnly", "no"},
        {"RootEphemeral", "no"},
        {"RootImage", ""},
        {"SELinuxContext", "-"},
        {"SetCredential", ""},
        {"SetCredentialEncrypted", ""},
        {"SmackProcessLabel", "-"},
        {"StartLimitAction", "none"},
        {"StopPropagatedFrom", ""},
        {"StopWhenUnneeded", "no"},
        {"SuccessAction", "none"},
        {"TCPWrapName", ""},
};

static const Confinement *find(const Confinement *list, size_t length, const char *name) {
        for (size_t i = 0; i < length; i++)
                if (str_equals(list[i].name, name))
                        return &list[i];
        return NULL;
}

bool confinement_is_name(const char *option) {
        return find(sandbox_options, ARRAY_SIZE(sandbox_options), option) ||
               find(other_options, ARRAY_SIZE(other_options), option);
}

static bool asks_for_nothing(const Confinement *one, Slice value) {
        Slice words = slice_from(one->neutral), word;
        bool yes;

        if (value.length == 0 || !value.data)
                return one->neutral[0] != '!';
        while (words.length > 0 && slice_split(&words, ' ', &word))
                if (slice_equals(word, value) || (slice_equals(word, slice_from("-")) && value.data[0] == '-') ||
                    (slice_equals(word, slice_from("no")) && value_parse_bool(value, &yes) >= 0 && !yes))
                        return true;
        return false;
}

/* The notes of an option go: those that begin with its name. */
static void take_back(UnitNoteList *notes, const char *name) {
        size_t kept = 0, length = strlen(name);

        for (size_t i = 0; i < notes->length; i++)
                if (str_starts_with(notes->items[i].text, name) && notes->items[i].text[length] == '=')
                        free(notes->items[i].text);
                else
                        notes->items[kept++] = notes->items[i];
        notes->length = kept;
}

int confinement_find(const UnitFile *file, const char *own, UnitNoteList *sandbox, UnitNoteList *others) {
        for (size_t i = 0; i < file->n_options; i++) {
                const UnitOption *option = &file->options[i];
                const char *section = unitfile_section_name(file, option);
                const Confinement *one = find(sandbox_options, ARRAY_SIZE(sandbox_options), option->name);
                UnitNoteList *notes = one ? sandbox : others;
                _cleanup_buffer_ Buffer value = BUFFER_INIT;
                int r;

                if (!str_equals(section, own) && !str_equals(section, "Unit"))
                        continue;
                if (!one)
                        one = find(other_options, ARRAY_SIZE(other_options), option->name);
                if (!one)
                        continue;
                r = unitfile_join_value(option->value, &value);
                if (r < 0)
                        return r;
                if (asks_for_nothing(one, buffer_slice(&value)))
                        take_back(notes, option->name);
                else
                        r = unit_note_list_add(notes, option->name_at, "%s=%.*s", option->name,
                                               (int)min_of(buffer_length(&value), (size_t)80), buffer_data(&value));
                if (r < 0)
                        return r;
        }
        return 0;
}
