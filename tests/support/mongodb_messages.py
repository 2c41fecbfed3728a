"""Decodes what a client has sent to MongoDB."""

import struct

OP_MSG = 2013


def commands_in(data):
    """The commands in a stream of messages, with their sequences of documents. PyMongo's greeting is left out."""
    import bson

    while data:
        length, _, answered, kind, _, section, body_length = struct.unpack_from("<iiiiIBi", data)
        if kind == OP_MSG:
            assert (answered, section) == (0, 0)
            command, sequence = bson.decode(data[21 : 21 + body_length]), bytes(data[21 + body_length : length])
            if sequence:
                assert struct.unpack_from("<Bi", sequence) == (1, len(sequence) - 1)
                name, _, documents = sequence[5:].partition(b"\0")
                command[name.decode()] = bson.decode_all(documents)
            yield command
        data = data[length:]
