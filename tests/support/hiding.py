"""Lets a test remove a private member from an object of a library, while the library's own code keeps it."""


class Without:
    """Stands for ``target`` without the member at ``path``, such as ``_protocol.backend_secret``."""

    def __init__(self, target, path):
        self.__target, self.__path = target, path

    def __getattr__(self, name):
        if name == self.__path:
            raise AttributeError(name)
        member = getattr(self.__target, name)
        first, _, rest = self.__path.partition(".")
        return Without(member, rest) if name == first else member

    def __getitem__(self, key):
        return self.__target[key]
