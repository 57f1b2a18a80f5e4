v: [unclosed
