web_default_user: www-data
