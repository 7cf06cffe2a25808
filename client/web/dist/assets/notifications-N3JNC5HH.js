import{a}from"./chunk-62CVOUR6.js";import"./chunk-IZF6P5KA.js";import"./chunk-FYMXTFCM.js";export{a as notificationsOf};
