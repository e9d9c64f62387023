module muniment.example/compat

go 1.26.0
