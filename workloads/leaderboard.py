"""A Redis benchmark of a game's leaderboards, with rate-limited score updates.

recordcount is the number of players, who are grouped into leagues of 1,000. A league's keys share a hash tag, so Redis
Cluster keeps them on one node. One MULTI can then update both a player and the league's ranking.
"""

from ycsbpy import Db, Draw, Scenario

leaderboard = Scenario("leaderboard", recordcount=10_000, tables=["leaderboard:"])
leaderboard.parameter("games", 10, "The games that a player may report in a second.", minimum=0)
leaderboard.parameter("skew", 0.8, "The Zipf exponent of the players.", minimum=0)

LEAGUE_SIZE = 1000
RATE_LIMIT_SCRIPT = """
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('EXPIRE', KEYS[1], 1) end
return count
"""


def ranking_key(player: int) -> str:
    return f"leaderboard:{{{player // LEAGUE_SIZE}}}:ranking"


def profile_key(player: int) -> str:
    return f"leaderboard:{{{player // LEAGUE_SIZE}}}:player:{player}"


@leaderboard.load
async def sign_up(db: Db, draw: Draw) -> None:
    player, points = draw.number, draw.uniform(1000)
    profile = ("HSET", profile_key(player), "name", draw.bytes(12), "points", points)
    await db.command([profile, ("ZADD", ranking_key(player), points, player)])


@leaderboard.operation(weight=40)
async def report_game(db: Db, draw: Draw, recordcount: int, skew: float, games: int) -> None:
    """Add the points of a finished game to a player's score, unless the player exceeds the rate limit."""
    player, points = draw.zipfian(recordcount, skew, scattered=True), draw.between(1, 100)
    if await db.command("EVAL", RATE_LIMIT_SCRIPT, 1, f"leaderboard:games:{player}") > games:
        db.count("over the limit")
        return
    in_profile = ("HINCRBY", profile_key(player), "points", points)
    await db.command([("MULTI",), in_profile, ("ZINCRBY", ranking_key(player), points, player), ("EXEC",)])


@leaderboard.operation(weight=50)
async def own_rank(db: Db, draw: Draw, recordcount: int, skew: float) -> None:
    """Look up one player's position in the leaderboard."""
    player = draw.zipfian(recordcount, skew, scattered=True)
    rank = await db.command("ZREVRANK", ranking_key(player), player)
    assert rank is not None, "a player is missing"


@leaderboard.operation(weight=10)
async def top_ten(db: Db, draw: Draw, recordcount: int) -> None:
    """Read the names of the ten best players in a random league."""
    best = await db.command("ZREVRANGE", ranking_key(draw.uniform(recordcount)), 0, 9)
    await db.command([("HGET", profile_key(int(player)), "name") for player in best])


@leaderboard.check
async def rankings_match_profiles(db: Db, recordcount: int) -> str:
    """Check that the points in each player's profile match the leaderboard.

    Each leaderboard is read atomically with its players' profiles, so this works during a run too.
    """
    for first in range(0, recordcount, LEAGUE_SIZE):
        players = range(first, min(first + LEAGUE_SIZE, recordcount))
        reads = [("ZRANGE", ranking_key(first), 0, -1, "WITHSCORES")]
        profile_reads = [("HGET", profile_key(player), "points") for player in players]
        *_, (ranking, *all_points) = await db.command([("MULTI",), *reads, *profile_reads, ("EXEC",)])
        scores = {int(player): int(score) for player, score in zip(ranking[::2], ranking[1::2], strict=True)}
        for player, points in zip(players, all_points, strict=True):
            assert points is not None, f"player {player} is missing"
            assert scores.get(player) == int(points), f"player {player} has other points than in the ranking"
    return f"{recordcount:,} players have the points of their rankings"


leaderboard.traits(stateless=True)  # remove this if your copy keeps state in variables
