# Makes the memory of a busy server cheaper to fork. Most of a short task's processor time goes to the kernel, which
# copies page tables, copies each page that the child writes to, and frees both. Python 3.7+.
#
# ctypes serves only to call madvise(2), which changes how pages are mapped and not what they hold.

from __future__ import annotations

import ctypes

HUGE_PAGE = 2 << 20
MADV_COLLAPSE = 25  # Linux 6.1+
HUGE_PAGE_SETTINGS = '/sys/kernel/mm/transparent_hugepage/'

collapsed: set[int] = set()


def collapse() -> None:
    """Moves the heap to huge pages, whose page table entries the kernel copies and frees in batches."""
    with open(HUGE_PAGE_SETTINGS + 'enabled', 'rb') as enabled, open(HUGE_PAGE_SETTINGS + 'hpage_pmd_size', 'rb') as size:
        if b'[never]' in enabled.read() or int(size.read()) != HUGE_PAGE:
            return
    with open('/proc/self/maps', 'rb') as maps:
        heaps = [f[0].split(b'-') for f in map(bytes.split, maps) if f[1] == b'rw-p' and f[5:] in ([], [b'[heap]'])]
    madvise = ctypes.CDLL(None).madvise
    madvise.argtypes = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int
    for start, end in heaps:
        for page in range(-(-int(start, 16) // HUGE_PAGE), int(end, 16) // HUGE_PAGE):
            if page not in collapsed:  # a second time would copy what other servers share
                collapsed.add(page)
                madvise(page * HUGE_PAGE, HUGE_PAGE, MADV_COLLAPSE)
