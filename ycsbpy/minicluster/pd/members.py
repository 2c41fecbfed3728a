"""PD's description of its only member, itself."""

from ycsbpy.minicluster.model import COMPATIBLE_VERSION
from ycsbpy.proto import pdpb_pb2 as pdpb


def only_member(name: str, member_id: int, address: str, deploy_path: str = "", release: str = "0") -> pdpb.Member:
    """The member at ``address`` (host:port), to which clients connect. ``release`` is the version of ycsbpy."""
    return pdpb.Member(
        name=name,
        member_id=member_id,
        peer_urls=[f"http://{address}"],
        client_urls=[f"http://{address}"],
        deploy_path=deploy_path,
        binary_version=f"v{COMPATIBLE_VERSION}+ycsbpy.{release}",
        git_hash=f"ycsbpy-{release}",
    )
