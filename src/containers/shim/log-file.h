#pragma once
/*
 * Writes a container's log as Docker's json-file driver does: one JSON object a line,
 * {"log":"text\n","stream":"stdout","time":"2006-01-02T15:04:05.000000000Z"}. A line over LOG_PIECE_MAX bytes is
 * given in pieces, all but the last without a line end. Over `max_bytes` the file becomes NAME.1, that NAME.2, … up
 * to `files` of them. With `compress`, gzip turns NAME.1 into NAME.1.gz meanwhile; that is complete once NAME.1 is gone.
 *
 * Two more members let readers say how many lines they lack. The first entry of each later part begins with "before", the
 * number of entries in all earlier parts. The first entry after failed writes has "lost", the number of those.
 */
#include "base/buffer.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"
#include "containers/shim/log-forward.h"

enum { LOG_PIECE_MAX = 16384, LOG_STREAMS = 2 };

typedef struct LogFile {
        int directory; /* borrowed */
        char name[32];
        int fd;
        uint64_t size, max_bytes;
        uint64_t before, lost; /* for the next entry */
        unsigned files;
        bool compress;  /* set it after log_file_open() */
        int compressor; /* a pipe that ends when gzip does; -1: none runs */
        Buffer pending[LOG_STREAMS]; /* a line's beginning */
        Buffer line;
        LogForward forward;
} LogFile;

int log_file_open(LogFile *log, int directory, const char *name, uint64_t max_bytes, unsigned files, Error *error);

/* The member "before" of the entry at the start of `text`, or of a part that is not compressed; 0: it has none. */
uint64_t log_entry_before(Slice text);
uint64_t log_part_before(int fd);

/* The number of entries in that part and all earlier ones. It reads the whole part. */
uint64_t log_part_count(int fd);

/* Bytes of a stream (0: output, 1: errors). What cannot be written is lost, as with a full disk it must be: r tells. */
int log_file_write(LogFile *log, unsigned stream, Slice bytes, WallUsec now);

/* The streams are at their ends: what is pending is written without a line end. */
void log_file_close(LogFile *log, WallUsec now);
