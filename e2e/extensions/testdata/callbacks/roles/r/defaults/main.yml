who: me
