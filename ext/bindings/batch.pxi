# Lets a load step generate and write many records in one call. Part of workload.pyx.


@cython.final
cdef class Batch:
    """Batch(draw, limit=None)\n--\n

    Consecutive records that a load step writes in one call, column by column.

    The batch begins with ``draw.number``, and the step is not called for its other records. ycsbpy chooses its length,
    from 1 to ``limit``. Each record has its own random generator, so its values do not depend on that length.
    Iterating yields these generators, beginning with ``draw``.
    """

    cdef Draw _first
    cdef Py_ssize_t _size
    cdef list _draws  # made at the first use

    def __cinit__(self, Draw draw not None, limit=None):
        if draw._records_offered and draw._records_taken:
            raise ValueError("a load step can make only one Batch in each call")
        self._first, self._size = draw, draw._records_offered or 1
        if limit is not None:
            self._size = min(self._size, require_int_in_range(limit, 1, SMALL_INT_LIMIT, "Batch: limit"))
        draw._records_taken = self._size

    def __len__(self):
        return self._size

    def __iter__(self):
        return iter(self.draws())

    cdef list draws(self):
        cdef Py_ssize_t index
        if self._draws is None:
            self._draws = [self._first]
            for index in range(1, self._size):
                self._draws.append(make_draw(self._first._source, self._first.number + index, self._first._seconds))
        return self._draws

    def between(self, low, high):
        """Return ``draw.between(low, high)`` of each record."""
        cdef int64_t first = 0, last = 0
        if not (parse_small_int(low, &first) and parse_small_int(high, &last) and first <= last):
            return [draw.between(low, high) for draw in self.draws()]
        return [first + <int64_t> (<Draw> draw)._draws.uniform(last - first + 1) for draw in self.draws()]

    def text(self, length, bytes table=None):
        """Return ``draw.text(length)`` of each record, or with a ``table`` of 256 ASCII characters,
        ``draw.bytes(length).translate(table).decode()``."""
        cdef size_t size = require_int_in_range(length, 0, kMaxFieldLength, "batch.text: the length")
        if table is None:
            return [draw.text(length) for draw in self.draws()]
        if len(table) != 256 or not table.isascii():
            raise ValueError("batch.text: the table must have 256 ASCII characters")
        return [translated_text(<Draw> draw, size, table) for draw in self.draws()]

    def sql(self, DbHandleBase db not None, text, /, *columns):
        """Execute a statement once for each record. A list or a range has one value for each record; any other value
        is the same for all."""
        cdef Py_ssize_t width = len(columns)
        cdef list values = [None] * (width * self._size)
        for index, column in enumerate(columns):
            if not isinstance(column, (list, range)):
                column = [column] * self._size
            if len(column) != self._size:
                raise ValueError(f"batch.sql: ${index + 1} has the length {len(column)}, but the batch {self._size}")
            values[index::width] = list(column)
        return db.track_call(_execute_for_each_row(db, text, values, self._size), COMPOSITE, None, 0)


cdef object translated_text(Draw draw, size_t size, const char* table):
    text = PyUnicode_New(size, 127)
    cdef char* characters = <char*> PyUnicode_DATA(text)
    cdef size_t index
    draw._draws.fill_random_bytes(characters, size)
    for index in range(size):
        characters[index] = table[<unsigned char> characters[index]]
    return text


async def _execute_for_each_row(DbHandleBase db, text, list values, Py_ssize_t rows):
    """Execute a statement for each row of `values`, which has the parameters of all rows one after another."""
    cdef Py_ssize_t row, width = len(values) // rows
    await db.sql(text, *values[:width])  # finds out whether a new statement can be merged
    del values[:width]
    rows -= 1
    if rows and db._try_merge is not None and (size := db._session.try_merge_rows(text, values, rows)) is not None:
        db._db_call_counters.db_call_stats.calls += rows
        db.count_write(size, rows)
        return
    for row in range(rows):
        await db.sql(text, *values[row * width : (row + 1) * width])
