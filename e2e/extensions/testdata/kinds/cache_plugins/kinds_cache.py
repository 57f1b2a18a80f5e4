from ansible.plugins.cache.memory import CacheModule as Memory


class CacheModule(Memory):
    def get(self, key):
        return self._cache.get(key, {"from_cache": key})
