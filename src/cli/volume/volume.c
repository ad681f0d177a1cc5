/* The table of verbs. */
#include "cli/volume/volume.h"

const Verb volume_verbs[] = {
        {"list", "", "list volumes with their machine, size, users and copy", volume_verb_list, "list", 0},
        {"copies", "[VOLUME]", "list the copies that are kept", volume_verb_copies, "copies records", 0},
        {"copy", "VOLUME", "make a copy on another machine now", volume_verb_copy, "copy records", 0},
        {"move", "VOLUME MACHINE", "move a volume and its units to another machine", volume_verb_move,
         "move records m2", 0},
        {"recover", "VOLUME", "start from the copy when a volume's machine is lost", volume_verb_recover,
         "recover records", 0},
        {"drill", "NAME", "test that a volume's units or an application start from the copy", volume_verb_drill,
         "drill shop --every 1d", 0},
        {"rewind", "VOLUME --to TIME", "go back to an earlier copy", volume_verb_rewind, "rewind records --to 14:00",
         0},
        {"export", "VOLUME", "write a volume's files as a tar archive", volume_verb_export,
         "export records -o records.tar", 0},
        {"import", "VOLUME [FILE]", "replace or create a volume from a tar archive", volume_verb_import,
         "import records records.tar", 0},
        {"cancel", "VOLUME", "stop a copy, move, recovery or rewind that is under way", volume_verb_cancel,
         "cancel records", 0},
        {"discard", "COPY", "delete one copy", volume_verb_discard, "discard 20261227T003800Z-3fa2c1", 0},
        {"adopt", "VOLUME MACHINE", "use the data that a machine has of a volume", volume_verb_adopt,
         "adopt records m2", 0},
        {"confirm", "VOLUME", "give a volume its home without asking machines that are away", volume_verb_confirm,
         "confirm records", 0},
        {"abandon", "VOLUME", "give up a volume's data, so that its units may start empty", volume_verb_abandon,
         "abandon records", 0},
        {"remove", "VOLUME…", "delete volumes with their data and copies", volume_verb_remove, "remove records", 0},
        {"forget", "[MACHINE…]", "stop waiting for machines that are gone for good (default: all that are away)",
         volume_verb_forget, "forget m4", 0},
        {0},
};

int volume_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(volume_verbs, "Manages the data of applications and units, and its copies.", program,
                                   argc, argv);
}
