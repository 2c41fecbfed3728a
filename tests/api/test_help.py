"""``help()`` shows a text and a signature for each public name."""

import ast
import importlib
import inspect
from functools import cached_property

import pytest

import ycsbpy
from ycsbpy.docgen.api_pages import API_PAGES
from ycsbpy.docgen.api_reference import parse_module


@pytest.mark.parametrize("name", sorted(set(ycsbpy.__all__) - {"__version__"}))
def test_public_names_and_their_methods_have_help(name):
    value = getattr(ycsbpy, name)
    assert value.__doc__
    if not (inspect.isclass(value) and issubclass(value, Exception)):  # Python's own have no signature
        inspect.signature(value)
    for member, method in inspect.getmembers(value, inspect.isroutine):
        if not member.startswith("_") and str(getattr(method, "__module__", "")).startswith("ycsbpy"):
            assert inspect.getdoc(method), member
            inspect.signature(method.func if isinstance(method, cached_property) else method)


@pytest.mark.parametrize("compiled", [ycsbpy.Operation, ycsbpy.Draw, ycsbpy.Db.__base__])
def test_compiled_classes_have_the_text_of_their_stubs(compiled):
    [stub] = (one for one in parse_module(compiled.__module__).body if getattr(one, "name", "") == compiled.__name__)
    if compiled.__name__ in ycsbpy.__all__:
        assert inspect.getdoc(compiled) == ast.get_docstring(stub)
    for method in stub.body:
        if isinstance(method, ast.FunctionDef | ast.AsyncFunctionDef) and not (
            method.name.startswith("_") or method.decorator_list
        ):
            assert inspect.getdoc(getattr(compiled, method.name)) == ast.get_docstring(method)


def test_the_signatures_of_all_documented_names_can_be_inspected():
    """Without ``from __future__ import annotations``, that fails if a module imports a type only for checkers."""
    for entry in (entry for page in API_PAGES for entry in page.names):
        value = getattr(importlib.import_module(entry.module), entry.name)
        methods = [method for name, method in inspect.getmembers_static(value) if not name.startswith("_")]
        for function in filter(inspect.isfunction, [value, value.__init__, *methods]):
            assert inspect.signature(function) is not None
