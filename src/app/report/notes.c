/* Holds the notes of a plan, and lays them out for a terminal. */
#include "app/report/notes.h"

#include "base/array.h"
#include "base/text.h"

enum { LABEL_WIDTH = 13 };

#define YELLOW "\033[1;33m"
#define RED "\033[1;31m"
#define PLAIN "\033[0m"

static const struct {
        const char *label, *colour;
} marks[] = {
        [NOTE_RISK] = {"!  RISK", YELLOW},
        [NOTE_INTERRUPTION] = {"!! DOWNTIME", YELLOW},
        [NOTE_LOSS] = {"!! LOSS", RED},
};

typedef struct Held {
        Note note;
        char *text;
        bool is_shown;
} Held;

struct Notes {
        NotesStyle style;
        Held *items;
        size_t length, capacity;
};

Notes *notes_new(NotesStyle style) {
        Notes *notes = calloc(1, sizeof(*notes));

        if (notes)
                notes->style = style;
        return notes;
}

Notes *notes_free(Notes *notes) {
        if (!notes)
                return NULL;
        for (size_t i = 0; i < notes->length; i++)
                free(notes->items[i].text);
        free(notes->items);
        free(notes);
        return NULL;
}

/* ---- taking notes ---- */

static bool is_warning(Note note) {
        return note.kind == NOTE_WARNING || note.script == SCRIPT_WARNING;
}

static void write_plainly(const Ui *ui, Note note, const char *text) {
        if (is_warning(note))
                ui_complain(ui, "warning: %s", text);
        else
                ui_say(ui, "%s\n", text);
}

/* False without memory. A deploy may draft its version twice, and then repeats its notes. */
static bool hold(Notes *notes, Note note, const char *text) {
        const char *stop = note.is_known ? strstr(text + note.place, ". ") : NULL;
        const Slice kept = {text, stop ? (size_t)(stop + 1 - text) : strlen(text)};
        char *copy;

        if (note.is_known && note.kind == NOTE_ADVICE)
                return true;
        for (size_t i = 0; i < notes->length; i++)
                if (slice_equals(kept, slice_from(notes->items[i].text)))
                        return true;
        if (array_reserve(&notes->items, &notes->capacity, notes->length + 1) < 0)
                return false;
        copy = slice_dup(kept);
        if (!copy)
                return false;
        notes->items[notes->length++] = (Held){.note = note, .text = copy};
        return true;
}

void notes_add(Notes *notes, const Ui *ui, Note note, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list args;

        if (!notes && note.script == SCRIPT_NOTHING)
                return;
        va_start(args, format);
        (void)buffer_vprintf(&text, format, args);
        va_end(args);
        if (buffer_failed(&text) || !buffer_string(&text))
                ui_complain(ui, "out of memory");
        else if (!notes || !hold(notes, note, text_of(&text)))
                write_plainly(ui, note, text_of(&text));
}

/* ---- summing up ---- */

static Slice without_punctuation(Slice word) {
        while (word.length > 1 && strchr(".,:;", word.data[word.length - 1]))
                word.length--;
        return word;
}

/* The word in which two notes differ. Both are empty if the notes differ only in their places. */
typedef struct Difference {
        Slice first, second;
} Difference;

/* Whether one name, wherever it stands, is all that differs. */
static bool are_alike(const Held *first, const Held *second, Difference *ret) {
        Slice left = slice_from(first->text + first->note.place), right = slice_from(second->text + second->note.place);
        Difference found = {0};
        Slice one, other;

        while (slice_split(&left, ' ', &one)) {
                if (!slice_split(&right, ' ', &other))
                        return false;
                if (slice_equals(one, other))
                        continue;
                one = without_punctuation(one);
                other = without_punctuation(other);
                if (!found.first.data)
                        found = (Difference){one, other};
                if (!slice_equals(one, found.first) || !slice_equals(other, found.second))
                        return false;
        }
        if (right.data)
                return false;
        *ret = found;
        return true;
}

static void list_other(const Held *other, Slice name, Buffer *to) {
        const bool has_both = name.length > 0 && other->note.place > 0;

        text_list(to, "");
        (void)buffer_printf(to, "%.*s%s%.*s", (int)name.length, name.data ?: "", has_both ? " at " : "",
                            (int)other->note.place, other->text);
}

/* Appends the note, and the names of all later ones that are like it. These then count as shown. */
static void sum_up(Notes *notes, Held *first, Buffer *to) {
        _cleanup_buffer_ Buffer others = BUFFER_INIT;
        const char *varied = NULL; /* where the name stands in the first note */

        for (Held *other = first + 1; other < notes->items + notes->length; other++) {
                Difference difference;

                if (other->is_shown || other->note.kind != first->note.kind || !are_alike(first, other, &difference))
                        continue;
                if (buffer_length(&others) > 0 && difference.first.data != varied)
                        continue;
                varied = difference.first.data;
                list_other(other, difference.second, &others);
                other->is_shown = true;
        }
        first->is_shown = true;
        (void)buffer_append_string(to, first->text);
        if ((buffer_length(&others) > 0 || first->note.kind >= NOTE_RISK) && !str_ends_with(first->text, ".") &&
            !str_ends_with(first->text, ":"))
                (void)buffer_append_byte(to, '.');
        if (buffer_length(&others) > 0)
                (void)buffer_printf(to, " The same holds for %s.", text_of(&others));
}

/* ---- showing ---- */

static void write_alarm(const Notes *notes, const Ui *ui, NoteKind kind, const char *text) {
        const bool has_colour = notes->style == NOTES_COLOURED;
        Slice rest = slice_from(text), line;

        while (slice_split(&rest, '\n', &line)) {
                line = slice_trim(line);
                ui_say(ui, "%s%-*s%s%.*s\n", has_colour ? marks[kind].colour : "", LABEL_WIDTH, marks[kind].label,
                       has_colour ? PLAIN : "", (int)line.length, line.data);
        }
}

static void show_kind(Notes *notes, const Ui *ui, NoteKind kind) {
        for (size_t i = 0; notes && i < notes->length; i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Held *held = &notes->items[i];

                if (held->is_shown || held->note.kind != kind)
                        continue;
                sum_up(notes, held, &text);
                if (kind < NOTE_RISK)
                        write_plainly(ui, held->note, buffer_string(&text) ?: held->text);
                else
                        write_alarm(notes, ui, kind, buffer_string(&text) ?: held->text);
        }
}

void notes_show_minor(Notes *notes, const Ui *ui) {
        show_kind(notes, ui, NOTE_ADVICE);
        show_kind(notes, ui, NOTE_WARNING);
}

void notes_show_all(Notes *notes, const Ui *ui) {
        bool has_alarms = false;

        notes_show_minor(notes, ui);
        for (size_t i = 0; notes && i < notes->length; i++)
                has_alarms |= !notes->items[i].is_shown;
        if (!has_alarms)
                return;
        ui_say(ui, "\n");
        for (NoteKind kind = NOTE_RISK; kind <= NOTE_LOSS; kind++)
                show_kind(notes, ui, kind);
        ui_say(ui, "\n");
}

void notes_show_warnings(Notes *notes, const Ui *ui) {
        for (size_t i = 0; notes && i < notes->length; i++)
                if (is_warning(notes->items[i].note))
                        notes->items[i].note.kind = NOTE_WARNING;
        show_kind(notes, ui, NOTE_WARNING);
}
