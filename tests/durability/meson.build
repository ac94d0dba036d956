damage_matrix = executable('damage_matrix', link_whole: libraries['damage'], dependencies: product)
unit_programs += damage_matrix
