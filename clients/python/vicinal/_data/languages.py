"""The server takes a language's code, but describes an index by the language's name."""

CODES = {
    "arabic": "ar ara",
    "armenian": "arm hy hye",
    "basque": "baq eu eus",
    "catalan": "ca cat",
    "czech": "ces cs cze",
    "danish": "da dan",
    "dutch": "dut kraaij_pohlmann nl nld",
    "english": "en eng",
    "esperanto": "eo epo",
    "estonian": "est et",
    "finnish": "fi fin",
    "french": "fr fra fre",
    "german": "de deu ger",
    "greek": "el ell gre",
    "hindi": "hi hin",
    "hungarian": "hu hun",
    "indonesian": "id ind",
    "irish": "ga gle",
    "italian": "it ita",
    "lithuanian": "lit lt",
    "nepali": "ne nep",
    "norwegian": "no nor",
    "persian": "fa fas per",
    "polish": "pl pol",
    "portuguese": "por pt",
    "romanian": "ro ron rum",
    "russian": "ru rus",
    "serbian": "sr srp",
    "sesotho": "sot st",
    "spanish": "es esl spa",
    "swedish": "sv swe",
    "tamil": "ta tam",
    "turkish": "tr tur",
    "ukrainian": "uk ukr",
    "yiddish": "yi yid",
}

# Those of them that have usual stop words.
WITH_STOP_WORDS = (
    "arabic basque catalan danish dutch english finnish french german greek hungarian indonesian "
    "italian nepali norwegian portuguese romanian russian spanish swedish tamil turkish"
)


def usual_stop_words(language: object) -> str | None:
    """Returns the language's name, or None if the server has no stop words for it."""
    name = language_name(language)
    return name if name in WITH_STOP_WORDS.split() else None


def language_name(given: object) -> str:
    """Returns the name for a code. The server judges all other words."""
    word = str(given or "none").strip().lower()
    return next((name for name, codes in CODES.items() if word in codes.split()), word)
