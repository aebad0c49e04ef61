ref: lab
name: lab
description: Work for the checks of the playbooks
version: 1.0.0
author: the authors of Squall
email: squall@example.org
