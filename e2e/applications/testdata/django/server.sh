#!/usr/bin/env bash
# Runs a new Django project with the settings of its deployment checklist. A probe of / gets a redirect.
set -euo pipefail
/usr/bin/python3 -m django startproject shop .
cat >>shop/settings.py <<EOF
DEBUG = False
ALLOWED_HOSTS = ["$PUBLIC_HOST"]
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
SECURE_SSL_REDIRECT = True
SESSION_COOKIE_SECURE = True
CSRF_COOKIE_SECURE = True
EOF
/usr/bin/python3 manage.py migrate --verbosity 0
DJANGO_SUPERUSER_PASSWORD=test-password /usr/bin/python3 manage.py createsuperuser \
  --no-input --username admin --email admin@example.com
exec /usr/bin/gunicorn --bind :80 --preload --workers 2 --access-logfile - shop.wsgi
