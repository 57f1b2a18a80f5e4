def content(path, *more):
    with open(path) as f:
        return f.read()


class FilterModule:
    def filters(self):
        return dict(content=content, both=lambda v, *more: [v, *more])


class TestModule:
    def tests(self):
        return dict(readable=lambda v: bool(content(v)))
