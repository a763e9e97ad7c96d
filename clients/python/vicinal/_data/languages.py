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


def language_name(given: object) -> str:
    """Returns the name for a code. The server judges all other words."""
    word = str(given or "none").strip().lower()
    return next((name for name, codes in CODES.items() if word in codes.split()), word)
