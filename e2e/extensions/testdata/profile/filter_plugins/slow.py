import time


class FilterModule:
    def filters(self):
        return {'slow': lambda value: time.sleep(0.1) or value}
