"""A time series that stays within a maximum length by downsampling evenly."""


class DownsampledList[Value](list[Value]):
    """A time series that stays within ``max_length`` values by lowering its resolution.

    When the list gets too long, every second value is removed, and new values are kept half as often as before. The
    first and the newest value are always kept.
    """

    def __init__(self, max_length: int) -> None:
        super().__init__()
        self._max_length = max_length
        self._added_count = 0
        self._stride = 1
        """The sampling stride: only every n-th value is kept."""

    def add(self, value: Value) -> None:
        """Append a value, and halve the resolution if the list has become too long."""
        if (self._added_count - 1) % self._stride:
            self.pop()
        self.append(value)
        self._added_count += 1
        if len(self) > self._max_length:
            del self[1:-1:2]
            self._stride *= 2
