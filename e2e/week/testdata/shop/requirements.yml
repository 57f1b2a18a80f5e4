collections: [acme.shop]
