#pragma once
/* Prints the report of "faering status" for people. */
#include "monitoring/status/report.h"

typedef struct ReportStyle {
        bool legend;
        bool all;     /* otherwise only the first few problems of each kind */
        size_t width; /* where sentences are wrapped; 0: nowhere */
} ReportStyle;

/* Prints the problems, the machines, the count of units and the last events. */
void report_print(const json_t *report, const ReportStyle *style);

/* Prints a list of report_list_machines() as a table. A wide one also has IDs and metadata. */
void report_print_machines(const json_t *machines, bool legend, bool is_wide);
