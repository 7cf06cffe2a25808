import{a}from"./chunk-IJEAC7TD.js";import"./chunk-PCYRVP7G.js";import"./chunk-DO2LPQBM.js";export{a as notificationsOf};
