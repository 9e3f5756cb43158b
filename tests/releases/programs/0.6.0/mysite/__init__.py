"""The project and the app of django_site.py."""
