/* The table of verbs. */
#include "cli/volume/volume.h"

const Verb volume_verbs[] = {
        {"list", "", "list volumes with their machine, size and users", volume_verb_list, "list"},
        {"adopt", "VOLUME MACHINE", "use the data that a machine has of a volume", volume_verb_adopt,
         "adopt records m2"},
        {"confirm", "VOLUME", "give a volume its home without asking machines that are away", volume_verb_confirm,
         "confirm records"},
        {"abandon", "VOLUME", "give up a volume's data, so that its units may start empty", volume_verb_abandon,
         "abandon records"},
        {"remove", "VOLUME…", "delete volumes and their data", volume_verb_remove, "remove records"},
        {"forget", "[MACHINE…]", "stop waiting for machines that are gone for good (default: all that are away)",
         volume_verb_forget, "forget m4"},
        {0},
};

int volume_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(volume_verbs, "Manages the data that units are tied to by Volume=.", program, argc,
                                   argv);
}
