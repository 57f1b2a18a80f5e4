"""A filter with state: it counts its calls."""

CALLS = []


def count(value):
    CALLS.append(value)
    return len(CALLS)


class FilterModule:
    def filters(self):
        return {"count_calls": count}
