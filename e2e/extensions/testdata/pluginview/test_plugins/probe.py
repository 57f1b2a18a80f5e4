import jinja2


class TestModule:
    def tests(self):
        return {"my_group": jinja2.pass_context(lambda c, group: group in c["group_names"])}
