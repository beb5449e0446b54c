package runner

# The digest covers this comment.
deny contains "a freeze is in force" if data.frozen == true

deny contains "there are no zones" if count(data.zones) == 0
