"""Our hashes of MySQL's passwords equal those of asyncmy. ``test_native_sql.py`` logs in with them."""

import pytest

from ycsbpy.databases.mysql.login import scramble_native_password, scramble_sha2_password

auth = pytest.importorskip("asyncmy.auth")


@pytest.mark.parametrize("password", [b"", "pässword ".encode() * 9], ids=len)
@pytest.mark.parametrize("ending", [b"", b"\0"], ids=len)
def test_the_proofs(password, ending):
    salt = bytes(range(1, 21)) + ending
    assert scramble_native_password(password, salt) == auth.scramble_native_password(password, salt)
    assert scramble_sha2_password(password, salt) == auth.scramble_caching_sha2(password, salt)
