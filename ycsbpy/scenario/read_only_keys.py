"""Keeps a scenario's function from writing through the key-value API."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NoReturn, Self

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass
class ReadOnlyKeys:
    """A proxy for a key-value client that calls ``on_write`` instead of a write, and forwards all other calls."""

    wrapped_backend: Any
    on_write: Callable[[], NoReturn]
    may_lock: bool = True

    def begin(self, *, pessimistic: bool) -> Self:
        return replace(self, wrapped_backend=self.wrapped_backend.begin(pessimistic=pessimistic and self.may_lock))

    def __getattr__(self, name: str) -> Any:
        if name.startswith(("put", "delete", "compare")):
            self.on_write()
        return getattr(self.wrapped_backend, name)
