# The random choices of a scenario's operations. Part of workload.pyx. Definition: ext/common/generators/drawing.md,
# section 8.

from cpython.long cimport PyLong_AsLongLongAndOverflow
from cpython.number cimport PyNumber_Index
from cpython.unicode cimport PyUnicode_DATA, PyUnicode_New
from libc.math cimport INFINITY, NAN, isnan

from cxx_generators cimport CxxPerOperationRng, ZipfCache, kMaxExponent, kMaxFieldLength, kMaxRecords

cdef uint64_t MAX_SAMPLE_SIZE = 1 << 24
cdef int MAX_SAMPLE_ATTEMPTS = 100
cdef int64_t SMALL_INT_LIMIT = (<int64_t> 1) << 62
cdef double MAX_MAGNITUDE = 1e100  # of a distribution's parameters, so that each result is finite
cdef double MAX_LOGNORMAL_SIGMA = 20
cdef object TWO_POW_64 = 0x1_0000_0000_0000_0000


cdef object require_integer(value, str name):
    try:
        return PyNumber_Index(value)
    except TypeError:
        raise TypeError(f"{name} must be an integer, not {value!r:.40}") from None


cdef inline bint parse_small_int(value, int64_t* number) noexcept:
    """Convert a Python int to the C integer `number`, and return whether that succeeded.

    The magnitude must be below 2^62, so that the difference of two such values cannot overflow.
    """
    cdef int is_too_large = 0
    if type(value) is not int:
        return False
    number[0] = PyLong_AsLongLongAndOverflow(value, &is_too_large)
    return not is_too_large and -SMALL_INT_LIMIT < number[0] < SMALL_INT_LIMIT


cdef int64_t require_int_in_range(value, int64_t minimum, int64_t maximum, str name) except -1:
    cdef int64_t count
    try:
        count = require_integer(value, name)
    except OverflowError:
        count = -1
    if count < minimum or count > maximum:
        raise ValueError(f"{name} must be from {minimum} to {maximum:,}, not {value!r:.40}")
    return count


cdef double require_float(value, str name) except? -1:
    try:
        return value
    except TypeError:
        raise TypeError(f"{name} must be a number, not {value!r:.40}") from None
    except OverflowError:
        raise ValueError(f"{name} is too large") from None


cdef double require_positive_float(value, str name) except -1:
    cdef double number = require_float(value, name)
    if not 0 < number <= MAX_MAGNITUDE:
        raise ValueError(f"{name} must be above 0 and at most {MAX_MAGNITUDE:g}, not {value!r:.40}")
    return number


cdef double require_float_in_range(value, double maximum, str name) except -1:
    cdef double number = require_float(value, name)
    if not 0 <= number <= maximum:
        allowed = "0 or more" if maximum == INFINITY else f"from 0 to {maximum:g}"
        raise ValueError(f"{name} must be {allowed}, not {value!r:.40}")
    return number


cdef int accumulate_weights(weights, vector[double]& sums, str name) except -1:
    cdef double total = 0
    for weight in weights:
        total += require_float_in_range(weight, INFINITY, name)
        sums.push_back(total)
    if not 0 < total < INFINITY:
        raise ValueError(f"{name} must be finite, and at least one must be above 0")
    return 0


@cython.final
cdef class OperationRngFactory:
    cdef uint64_t _seed
    cdef PhaseKind _phase_kind
    cdef vector[double] _sums
    cdef ZipfCache _zipf
    cdef object _unknown_time_error

    def __cinit__(self, uint64_t seed, int phase_kind, weights=(1,), *, unknown_time_error=RuntimeError):
        self._unknown_time_error = unknown_time_error
        self._seed = seed
        self._phase_kind = to_phase_enum(phase_kind)
        accumulate_weights(weights, self._sums, "the weight of each operation")

    def rng_for_operation(self, uint64_t number, Draw same_time_as=None):
        return make_draw(self, number, NAN if same_time_as is None else same_time_as._seconds)


cdef inline Draw make_draw(OperationRngFactory source, uint64_t number, double seconds):
    cdef Draw draw = Draw.__new__(Draw, source, number)
    draw._seconds = seconds
    return draw


@cython.final
@cython.no_gc
@cython.freelist(256)
cdef class Draw:
    """Draw(source, number)\n--\n

    The random generator of one operation.

    Its random values depend only on the seed, the phase, the operation's number and the earlier calls. Wrong arguments
    raise ``TypeError`` or ``ValueError``.
    """

    cdef readonly unsigned long long number
    cdef readonly Py_ssize_t operation
    cdef OperationRngFactory _source
    cdef CxxPerOperationRng _draws
    cdef double _seconds  # NaN if unknown
    cdef Py_ssize_t _records_offered  # how many records a `Batch` may take; 0 outside of a load's SQL transaction
    cdef Py_ssize_t _records_taken  # 0 without a `Batch`

    def __cinit__(self, OperationRngFactory source not None, uint64_t number):
        self._source = source
        self.number = number
        self._seconds = NAN
        self._restart_rng()

    cdef void _restart_rng(self) noexcept:
        self._draws.seed_for_operation(self._source._seed, self._source._phase_kind, self.number)
        self.operation = self._draws.weighted_index(self._source._sums)

    def __repr__(self):
        return f"<Draw of operation number {self.number}>"

    @property
    def seconds(self):
        """The time of the operation, in seconds since its phase began.

        With a target rate, it is when the operation was due, and otherwise when it began. A retry has the same time.
        """
        if isnan(self._seconds):
            raise self._source._unknown_time_error("uses draw.seconds")
        return self._seconds

    def restart(self):
        """Restart the random sequence, so that a retried transaction makes the same choices."""
        self._restart_rng()

    cdef object _random_below(self, n):
        return self._draws.random_uint64() if n == TWO_POW_64 else self._draws.uniform(n)

    def uniform(self, n):
        """Return a uniformly distributed integer from 0 to n - 1."""
        cdef int64_t count = 0
        if parse_small_int(n, &count) and count > 0:
            return self._draws.uniform(count)
        n = require_integer(n, "draw.uniform: n")
        if not 0 < n <= TWO_POW_64:
            raise ValueError(f"draw.uniform: n must be from 1 to 2^64, not {n!r:.40}")
        return self._random_below(n)

    def between(self, low, high):
        """Return a random integer from `low` to `high`, including both."""
        cdef int64_t first = 0, last = 0
        if parse_small_int(low, &first) and parse_small_int(high, &last) and first <= last:
            return first + <int64_t> self._draws.uniform(last - first + 1)
        low, high = require_integer(low, "draw.between: low"), require_integer(high, "draw.between: high")
        n = high - low + 1
        if not 0 < n <= TWO_POW_64:
            raise ValueError(f"draw.between: high must be from low to low + 2^64 - 1, but they are {low} and {high}")
        return low + self._random_below(n)

    def zipfian(self, n, exponent=0.99, *, cbool scattered=False):
        """Return a Zipf-distributed integer from 0 to n - 1. 0 is the most frequent, unless `scattered` is true."""
        cdef uint64_t count = require_int_in_range(n, 1, kMaxRecords, "draw.zipfian: n")
        cdef double skew = require_float_in_range(exponent, kMaxExponent, "draw.zipfian: exponent")
        return self._draws.zipfian(self._source._zipf, count, skew, scattered)

    def latest(self, n, exponent=0.99):
        """Return a Zipf-distributed integer from 0 to n - 1, where n - 1 is the most frequent."""
        cdef uint64_t count = require_int_in_range(n, 1, kMaxRecords, "draw.latest: n")
        cdef double skew = require_float_in_range(exponent, kMaxExponent, "draw.latest: exponent")
        return count - 1 - self._draws.zipfian(self._source._zipf, count, skew, False)

    def hotspot(self, n, data=0.2, operations=0.8, *, cbool scattered=False):
        """Return a random integer from 0 to n - 1. The fraction `data` of them gets the share `operations` of draws.

        These hot integers are the lowest, unless `scattered` is true.
        """
        return self._draws.hotspot(
            require_int_in_range(n, 1, kMaxRecords, "draw.hotspot: n"),
            require_float_in_range(data, 1, "draw.hotspot: data"),
            require_float_in_range(operations, 1, "draw.hotspot: operations"),
            scattered,
        )

    def normal(self, mean=0.0, sigma=1.0):
        """Return a normally distributed number with the standard deviation `sigma`."""
        cdef double centre = require_float(mean, "draw.normal: mean")
        cdef double deviation = require_float_in_range(sigma, MAX_MAGNITUDE, "draw.normal: sigma")
        if not -MAX_MAGNITUDE <= centre <= MAX_MAGNITUDE:
            raise ValueError(f"draw.normal: mean must be from {-MAX_MAGNITUDE:g} to {MAX_MAGNITUDE:g}, not {centre}")
        return centre + deviation * self._draws.standard_normal()

    def lognormal(self, median, sigma):
        """Return a positive number with a long tail, such as a size. Half of the results are below `median`.

        `sigma` is the standard deviation of the natural logarithm. With 1, the 99th percentile is about 10 medians.
        """
        cdef double scale = require_positive_float(median, "draw.lognormal: median")
        cdef double shape = require_float_in_range(sigma, MAX_LOGNORMAL_SIGMA, "draw.lognormal: sigma")
        return self._draws.lognormal(scale, shape)

    def exponential(self, mean=1.0):
        """Return an exponentially distributed number with this `mean`, such as an age or a lifetime."""
        cdef double scale = require_positive_float(mean, "draw.exponential: mean")
        return self._draws.exponential(scale)

    def random(self):
        """Return a random number from 0 to less than 1."""
        return self._draws.random()

    def chance(self, probability):
        """Return true with the given probability."""
        cdef double threshold = require_float_in_range(probability, 1, "draw.chance: the probability")
        return self._draws.random() < threshold

    def choice(self, items, weights=None):
        """Return a random item, optionally chosen by `weights`."""
        cdef vector[double] sums
        if not isinstance(items, (list, tuple)) and (hasattr(items, "keys") or not hasattr(items, "__getitem__")):
            raise TypeError(f"draw.choice needs a sequence, such as a list, not {type(items).__name__}")
        cdef size_t count = len(items)
        if count == 0:
            raise ValueError("draw.choice: there is nothing to choose from")
        if weights is None:
            return items[self._draws.uniform(count)]
        accumulate_weights(weights, sums, "draw.choice: each weight")
        if sums.size() != count:
            raise ValueError(f"draw.choice: there are {count} items, but {sums.size()} weights")
        return items[self._draws.weighted_index(sums)]

    def sample(self, n, count, exponent=0):
        """Return `count` distinct random integers from 0 to n - 1, unsorted. An `exponent` skews them like
        `zipfian`."""
        cdef uint64_t size = require_int_in_range(n, 0, kMaxRecords, "draw.sample: n")
        cdef uint64_t wanted = require_int_in_range(count, 0, min(size, MAX_SAMPLE_SIZE), "draw.sample: count")
        cdef double skew = require_float_in_range(exponent, kMaxExponent, "draw.sample: exponent")
        return self._sample_uniform(size, wanted) if skew == 0 else self._sample_zipfian(size, wanted, skew)

    cdef list _sample_uniform(self, uint64_t n, uint64_t count):
        """Sample `count` distinct integers below `n` with a partial Fisher-Yates shuffle.

        Only swapped elements are stored, so memory does not grow with `n`.
        """
        cdef dict moved = {}
        cdef list taken = []
        cdef uint64_t i
        for i in range(count):
            other = <object> (i + self._draws.uniform(n - i))
            taken.append(moved.get(other, other))
            moved[other] = moved.get(i, i)
        return taken

    cdef list _sample_zipfian(self, uint64_t n, uint64_t count, double exponent):
        cdef dict taken = {}
        cdef uint64_t smallest_free = 0
        while <uint64_t> len(taken) < count:
            for _ in range(MAX_SAMPLE_ATTEMPTS):
                number = <object> self._draws.zipfian(self._source._zipf, n, exponent, False)
                if number not in taken:
                    break
            else:
                while smallest_free in taken:
                    smallest_free += 1
                number = smallest_free
            taken[number] = None
        return list(taken)

    def text(self, length):
        """Return a string of random ASCII digits and letters in both cases."""
        cdef size_t size = require_int_in_range(length, 0, kMaxFieldLength, "draw.text: the length")
        value = PyUnicode_New(size, 127)
        self._draws.fill_text(<char*> PyUnicode_DATA(value), size)
        return value

    def bytes(self, length):
        """Return random printable bytes, like the values of the core workload."""
        cdef size_t size = require_int_in_range(length, 0, kMaxFieldLength, "draw.bytes: the length")
        value = PyBytes_FromStringAndSize(NULL, size)
        self._draws.fill_random_bytes(PyBytes_AS_STRING(value), size)
        return value
