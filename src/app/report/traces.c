/*
 * An error can have any text, but frames have few forms. So this finds the runs of frames first, and then the error beside
 * each: Python writes it below them, and Node, Java, .NET, Go, Ruby and PHP above.
 */
#include "app/report/traces.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>

enum {
        SEARCHED_LINES = 60, /* above the frames, for the beginning of the error */
        ERROR_LINES = 10,    /* of a message above the frames */
        NEAR_LINES = 3,      /* of frames, and of an error that is not recognised */
        AFTER_LINES = 5,     /* of Python's message, and of Node's properties */
        NEWEST_TRACES = 5,   /* Java's root cause is the last one */
        OLDEST_TRACES = 3,   /* Python's is the first, and so is an error that a noisy shutdown follows */
        TRACES_MAX = 256,
};

typedef enum LineKind { LINE_TEXT, LINE_FRAME, LINE_PYTHON_FRAME } LineKind;

typedef struct Log {
        LogLine *lines;
        LineKind *kinds;
        size_t count;
} Log;

typedef struct Trace {
        size_t begin, end; /* of its frames */
        size_t error;      /* the first line of that */
} Trace;

/* Python draws bars before the traces of an exception group. */
static size_t indent_of(const char *text) {
        return strspn(text, " \t|");
}

static bool matches_any(const char *text, const char *const *patterns) {
        for (; *patterns; patterns++)
                if (fnmatch(*patterns, text, 0) == 0)
                        return true;
        return false;
}

/* ---- frames ---- */

static bool is_go_place(const char *text) {
        return indent_of(text) > 0 && strstr(text, ".go:");
}

static bool is_frame(const Log *log, size_t at) {
        static const char *const indented[] = {"at *", "... [0-9]*", "from *:in *", NULL};
        static const char *const others[] = {"#[0-9]* *[)}]", "--- End of *",
                                             "goroutine [0-9]*:", "/*:[0-9]*:in [`']*'", NULL};
        const char *text = log->lines[at].text, *words = text + indent_of(text);
        const char *next = at + 1 < log->count ? log->lines[at + 1].text : "";

        if (words > text && matches_any(words, indented))
                return true;
        if (is_go_place(text) || is_go_place(next) || (!*words && str_starts_with(next, "goroutine ")))
                return true;
        return matches_any(words, others) && !strstr(words, "': "); /* Ruby's error begins as a frame does */
}

static void classify(Log *log) {
        static const char *const python[] = {"File \"*\", line [0-9]*", "?Previous line repeated *", NULL};
        size_t source_indent = SIZE_MAX; /* Python quotes the source below a frame, further to the right */

        for (size_t i = 0; i < log->count; i++) {
                const size_t indent = indent_of(log->lines[i].text);

                if (matches_any(log->lines[i].text + indent, python)) {
                        log->kinds[i] = LINE_PYTHON_FRAME;
                        source_indent = indent + 1;
                } else if (indent >= source_indent) {
                        log->kinds[i] = LINE_PYTHON_FRAME;
                } else {
                        log->kinds[i] = is_frame(log, i) ? LINE_FRAME : LINE_TEXT;
                        source_indent = SIZE_MAX;
                }
        }
}

/* ---- errors ---- */

/* Goes back from `end` over at most `most` lines of that kind. */
static size_t go_back(const Log *log, size_t end, LineKind kind, size_t most) {
        size_t at = end;

        while (at > 0 && end - at < most && log->kinds[at - 1] == kind)
                at--;
        return at;
}

static size_t find_error_above(const Log *log, size_t frames) {
        static const char *const errors[] = {
                "*Error:*",   "*Error \\[*",    "*Error",      "*Error)", "*Exception:*", "*Exception (*",
                "*Exception", "Exception in *", "Caused by:*", "error:*", "panic:*",      "fatal error:*",
                NULL};
        const size_t first = go_back(log, frames, LINE_TEXT, SEARCHED_LINES);
        size_t found = frames;

        /* An error may quote another one a few lines further down. */
        for (size_t i = frames; i-- > first;)
                if (matches_any(log->lines[i].text, errors) && (found == frames || frames - i <= ERROR_LINES))
                        found = i;
        return found < frames ? found : go_back(log, frames, LINE_TEXT, NEAR_LINES);
}

static Trace trace_ending_at(const Log *log, size_t end) {
        const LineKind kind = log->kinds[end - 1];
        const size_t begin = go_back(log, end, kind, SIZE_MAX);

        return (Trace){begin, end,
                       kind == LINE_PYTHON_FRAME ? min_of(end, log->count - 1) : find_error_above(log, begin)};
}

/* Times and the IDs of processes differ from one crash to the next. */
static bool equals_but_for_numbers(const char *a, const char *b) {
        for (;; a++, b++) {
                while (isdigit((unsigned char)*a))
                        a++;
                while (isdigit((unsigned char)*b))
                        b++;
                if (*a != *b || !*a)
                        return *a == *b;
        }
}

static bool is_same_error(const Log *log, Trace a, Trace b) {
        size_t i = a.error, k = b.error;

        do {
                if (!equals_but_for_numbers(log->lines[i++].text, log->lines[k++].text))
                        return false;
        } while (i < a.begin && k < b.begin);
        return true;
}

/* The last occurrence of each, with the newest first. Returns their number. */
static size_t list_traces(const Log *log, Trace traces[static TRACES_MAX]) {
        size_t count = 0, end = go_back(log, log->count, LINE_TEXT, SIZE_MAX);

        while (end > 0 && count < TRACES_MAX) {
                const Trace trace = trace_ending_at(log, end);
                bool is_repeated = false;

                for (size_t i = 0; i < count && !is_repeated; i++)
                        is_repeated = is_same_error(log, trace, traces[i]);
                if (!is_repeated)
                        traces[count++] = trace;
                end = go_back(log, trace.begin, LINE_TEXT, SIZE_MAX);
        }
        return count;
}

/* ---- the choice ---- */

static void choose(Log *log, size_t from, LineKind kind, size_t most) {
        for (size_t i = from; i < min_of(log->count, from + most) && log->kinds[i] == kind; i++)
                log->lines[i].is_chosen = true;
}

/* The innermost frame is mostly a library's, so this also chooses the innermost one of the user's own code. */
static void choose_python_frames(Log *log, Trace trace) {
        static const char *const libraries[] = {"File \"<*", "File \"*/lib/python*", "File \"*-packages/*", NULL};
        size_t end = trace.end;

        for (size_t i = trace.end; i-- > trace.begin;) {
                const char *words = log->lines[i].text + indent_of(log->lines[i].text);
                const bool is_own = !matches_any(words, libraries);

                if (!str_starts_with(words, "File \""))
                        continue;
                if (is_own || end == trace.end)
                        choose(log, i, LINE_PYTHON_FRAME, min_of(end - i, (size_t)NEAR_LINES));
                if (is_own)
                        return;
                end = i;
        }
}

static void choose_trace(Log *log, Trace trace) {
        if (log->kinds[trace.begin] == LINE_PYTHON_FRAME) {
                choose_python_frames(log, trace);
                choose(log, trace.end, LINE_TEXT, AFTER_LINES);
                return;
        }
        choose(log, trace.error, LINE_TEXT, ERROR_LINES);
        choose(log, max_of(trace.error, go_back(log, trace.begin, LINE_TEXT, NEAR_LINES)), LINE_TEXT, NEAR_LINES);
        choose(log, trace.begin, LINE_FRAME, NEAR_LINES);
        if (str_ends_with(log->lines[trace.end - 1].text, "{"))
                choose(log, trace.end, LINE_TEXT, AFTER_LINES);
}

int traces_choose(LogLine *lines, size_t count, size_t tail) {
        _cleanup_free_ LineKind *kinds = calloc(count + 1, sizeof(*kinds));
        Log log = {lines, kinds, count};
        Trace traces[TRACES_MAX];
        size_t n_traces;

        if (!kinds)
                return -ENOMEM;
        classify(&log);
        for (size_t i = 0; i < count; i++)
                lines[i].is_chosen = count <= tail || (count - i <= tail && kinds[i] == LINE_TEXT);
        n_traces = list_traces(&log, traces);
        for (size_t i = 0; i < n_traces; i++)
                if (i < NEWEST_TRACES || n_traces - i <= OLDEST_TRACES)
                        choose_trace(&log, traces[i]);
        for (size_t i = 1; i + 1 < count; i++) /* the mark of a gap would take that line's room */
                lines[i].is_chosen |= lines[i - 1].is_chosen && lines[i + 1].is_chosen;
        return 0;
}
