# Buffers the rows that a load inserts, and encodes them for bulk inserts. Part of channels.pyx. The uncommon cases are
# in ycsbpy/databases/sql/merged_inserts.py.

from cxx_channels cimport write_with_literals

from datetime import date as _date


cdef extern from "<charconv>" nogil:
    """
    #include <string>
    inline void append_digits(std::string& text, long long number) {
        char digits[24];
        text.append(digits, std::to_chars(digits, digits + sizeof digits, number).ptr - digits);
    }
    """
    void append_digits(string&, long long) except +

cdef enum:
    NUMBER_BYTES = 8

cdef tuple IMMUTABLE_TYPES = (_Decimal, _datetime, float, bool, _date)


cdef class BufferedInsert:
    cdef public Py_ssize_t placeholder_count
    cdef public Py_ssize_t row_bytes
    cdef public object table
    cdef public object tables_to_insert_first
    cdef public bint is_table_schema_known


@cython.final
cdef class InsertBatch:
    cdef readonly BufferedInsert insert_statement
    cdef readonly list values
    cdef readonly Py_ssize_t rows
    cdef Py_ssize_t position  # position in the list of batches
    cdef uint64_t record  # the last record that added a row to this batch


@cython.final
cdef class InsertBuffer:
    cdef dict inserts
    cdef Py_ssize_t max_bytes
    cdef Py_ssize_t size
    cdef list pending_rows  # the current record's rows, except the last one
    cdef BufferedInsert last_insert  # most records have one row, which then needs no list
    cdef tuple last_values
    cdef list batches
    cdef dict last_batches  # the latest batch of each insert
    cdef uint64_t record

    def __init__(self, dict inserts not None, Py_ssize_t max_bytes):
        self.inserts = inserts
        self.max_bytes = max_bytes
        self.pending_rows = []
        self.batches = []
        self.last_batches = {}

    @property
    def unbatched_row_list(self):
        self.append_last_row_to_unbatched()
        return self.pending_rows

    @property
    def is_full(self):
        return self.size >= self.max_bytes

    def try_add(self, text, tuple values not None):
        cdef BufferedInsert insert_statement = self.inserts.get(text)
        cdef Py_ssize_t size = self.size_if_mergeable(insert_statement, values, 1)
        if size < 0:
            return None
        self.add(insert_statement, values, size)
        return size

    def try_add_rows(self, text, list values not None, Py_ssize_t rows):
        cdef BufferedInsert insert_statement = self.inserts.get(text)
        cdef Py_ssize_t size = self.size_if_mergeable(insert_statement, values, rows)
        if size < 0:
            return None
        self.batch_pending_rows()
        self.add_to_batch(insert_statement, values, rows)
        self.size += size + rows * insert_statement.row_bytes
        return size

    cdef Py_ssize_t size_if_mergeable(self, BufferedInsert insert_statement, values, Py_ssize_t rows) except -2:
        """Return the size of the values in bytes, or -1 if the rows need the slow path."""
        cdef Py_ssize_t size = 0
        if (
            insert_statement is None
            or not insert_statement.is_table_schema_known
            or insert_statement.placeholder_count * rows != len(values)
        ):
            return -1
        for value in values:
            kind = type(value)
            if kind is str or kind is bytes:
                size += len(value)
            elif kind is int or value is None or kind in IMMUTABLE_TYPES:
                size += NUMBER_BYTES
            else:
                return -1
        return size if self.size + size < self.max_bytes else -1

    cpdef add(self, BufferedInsert insert_statement, tuple values, Py_ssize_t size):
        self.append_last_row_to_unbatched()
        self.last_insert, self.last_values = insert_statement, values
        self.size += size + insert_statement.row_bytes

    def group_new_rows_into_batches(self):
        self.batch_pending_rows()
        self.record += 1

    cdef batch_pending_rows(self):
        if self.pending_rows:
            for insert_statement, values in self.pending_rows:
                self.add_to_batch(insert_statement, values, 1)
            del self.pending_rows[:]
        if self.last_insert is not None:
            self.add_to_batch(self.last_insert, self.last_values, 1)
            self.last_insert = self.last_values = None

    cdef append_last_row_to_unbatched(self):
        if self.last_insert is not None:
            self.pending_rows.append((self.last_insert, self.last_values))
            self.last_insert = self.last_values = None

    cdef add_to_batch(self, BufferedInsert insert_statement, values, Py_ssize_t rows):
        cdef InsertBatch batch = self.last_batches.get(insert_statement)
        if batch is None or not self.can_append_to_batch(batch):
            batch = self.new_batch(insert_statement)
        batch.values.extend(values)
        batch.rows += rows
        batch.record = self.record

    def take_batches(self):
        batches, self.batches = self.batches, []
        self.last_batches.clear()
        self.size = 0
        return batches

    def close(self):
        self.inserts = {}
        self.take_batches()

    cdef bint can_append_to_batch(self, InsertBatch batch) except -1:
        """Whether a new row can be added to an earlier bulk insert without overtaking a row that it depends on.

        Bulk inserts are sent oldest first. For example, a child row must not join one that is sent before its parent
        row.
        """
        cdef InsertBatch later
        cdef Py_ssize_t position
        for position in range(batch.position + 1, len(self.batches)):
            later = self.batches[position]
            # a trigger or default may read the last inserted id, even another record's
            if later.insert_statement.table is None:
                return False
            if later.record != self.record:
                continue
            if (
                batch.insert_statement.table is None
                or later.insert_statement.table in batch.insert_statement.tables_to_insert_first
            ):
                return False
        return True

    cdef InsertBatch new_batch(self, BufferedInsert insert_statement):
        cdef InsertBatch batch = InsertBatch.__new__(InsertBatch)
        batch.insert_statement = insert_statement
        batch.values = []
        batch.position = len(self.batches)
        self.batches.append(batch)
        self.last_batches[insert_statement] = batch
        return batch


def build_multirow_insert(
    InsertBatch batch not None, Py_ssize_t first, SqlStatement single not None, bytes head, size_t max_bytes
):
    cdef SendBuffer text
    cdef SqlRequest request = None
    cdef Py_ssize_t row = first, placeholder_count = batch.insert_statement.placeholder_count
    cdef size_t end = 0
    text.append_bytes(as_string_view(head))
    while row < batch.rows:
        if request is None or request.statement is not single or not try_rebind(request, batch, row):
            request = single.build_request(
                tuple(batch.values[row * placeholder_count : (row + 1) * placeholder_count]), 0, None
            )
        has_literals = write_with_literals(
            text, as_string_view(request.statement.text).substr(len(head)), request.parameters
        )
        if not has_literals or request.deferred_values is not None or text.size() > max_bytes:
            break
        end = text.size()
        text.append_bytes(as_string_view(b","))
        row += 1
    return PyBytes_FromStringAndSize(text.at(0), end), row - first


cdef bint try_rebind(SqlRequest request, InsertBatch batch, Py_ssize_t row) except -1:
    """Reuse a request for another row, if that has only integers and text. A new request takes longer."""
    cdef size_t position
    cdef Py_ssize_t start = row * batch.insert_statement.placeholder_count
    for position in range(request.parameters.size()):
        value = batch.values[start + request.statement.parameter_order[position]]
        if type(value) is not int and type(value) is not str:
            return False
        request.set_parameter(&request.parameters[position], value)
    return True


def encode_copy_data(InsertBatch batch not None, list fields not None):
    cdef string data
    cdef Py_ssize_t row, placeholder
    cdef tuple field
    for row in range(batch.rows):
        for field in fields:
            placeholder = field[0]
            value = (
                field[1] if placeholder < 0
                else batch.values[row * batch.insert_statement.placeholder_count + placeholder]
            )
            if not append_copy_field(data, value, field[2]):
                return None
            data.push_back(b"\t")
        data[data.size() - 1] = b"\n"
    return PyBytes_FromStringAndSize(data.data(), data.size())


cdef bint append_copy_field(string& data, value, dict writers) except -1:
    """Append a value in the text format of COPY. Return false if the value cannot be encoded."""
    cdef Py_ssize_t size = 0
    cdef const char* characters
    cdef int is_too_large = 0
    cdef long long number
    if value is None:
        data.append(b"\\N")
        return True
    if type(value) is int:
        number = PyLong_AsLongLongAndOverflow(value, &is_too_large)
        append_digits(data, number)
        return not is_too_large
    if type(value) is not str:
        write = writers.get(type(value))
        if write is None or (value := write(value)) is None:
            return False
    if type(value) is bytes:
        append_escaped(data, as_string_view(value))
    else:
        characters = PyUnicode_AsUTF8AndSize(value, &size)
        append_escaped(data, string_view(characters, size))
    return True


cdef inline char backslash_escape_letter(char character) noexcept:
    if character == b"\t":
        return b"t"
    if character == b"\n":
        return b"n"
    if character == b"\r":
        return b"r"
    return character


cdef int append_escaped(string& data, string_view text) except -1:
    cdef size_t start = 0, position
    cdef char character
    for position in range(text.size()):
        character = text[position]
        if character == b"\\" or character == b"\t" or character == b"\n" or character == b"\r":
            data.append(text.data() + start, position - start)
            data.push_back(b"\\")
            data.push_back(backslash_escape_letter(character))
            start = position + 1
    data.append(text.data() + start, text.size() - start)
    return 0
