(define (domain delivery)
  (:requirements :strips :typing)
  (:types place parcel)
  (:predicates (van-at ?p - place) (road ?from ?to - place) (at ?x - parcel ?p - place) (in-van ?x - parcel))

  (:action drive
    :parameters (?from ?to - place)
    :precondition (and (van-at ?from) (road ?from ?to))
    :effect (and (not (van-at ?from)) (van-at ?to)))

  (:action load
    :parameters (?x - parcel ?p - place)
    :precondition (and (van-at ?p) (at ?x ?p))
    :effect (and (not (at ?x ?p)) (in-van ?x)))

  (:action unload
    :parameters (?x - parcel ?p - place)
    :precondition (and (van-at ?p) (in-van ?x))
    :effect (and (not (in-van ?x)) (at ?x ?p))))
