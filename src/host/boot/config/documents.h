#pragma once
/*
 * The parts of a user-data and of its vendor-data, read for a plan: addresses are put in, and cloud-configs are parsed and
 * merged. A merged tree has keys of several texts, so its line numbers also say which text: those of a part that does not
 * stand readable in the user-data begin at a multiple of DOCUMENT_LINES. documents_name_lines() turns them back.
 */
#include "host/boot/config/parts.h"
#include "host/boot/config/planner.h"

#define DOCUMENT_LINES 4000000U /* more than a text can have */

typedef struct Document {
        const Part *part;
        size_t number; /* among the parts of the user-data, or of the vendor-data; from 1 */
        bool of_vendor;
        bool left_out;    /* it cannot be applied, which is reported */
        unsigned line;    /* that its first line has in the plan */
        Buffer text;      /* with the addresses put in */
        ConfigTree tree;  /* of a cloud-config */
        ConfigNode *root; /* its mapping, and those that were merged into it; NULL: it has no keys */
        bool merged;      /* into an earlier one */
        bool coreos, own; /* it has the key coreos; it has that or the key faering */
} Document;

typedef struct Documents {
        Parts user, vendor;
        Document *items; /* those of the user-data first */
        size_t length;
        ConfigTree merges; /* owns the nodes that merging makes */
} Documents;

void documents_deinit(Documents *documents);
#define _cleanup_documents_ _cleanup_(documents_deinit)

/* Fills zeroed `documents`. A part that cannot be applied is reported in the plan; broken YAML in the user-data is an error. */
int documents_read(Planner *planner, Slice user_data, Documents *documents);

/* Whether it is a cloud-config to plan: one that was not merged into another. */
bool document_has_keys(const Document *document);

/* Never with data NULL. */
Slice document_text(const Document *document);

/* Makes "vendor-data, line 3" of such a line number, in all messages. Problems of the vendor-data become warnings. */
int documents_name_lines(const Documents *documents, BootPlan *plan, Error *error);
