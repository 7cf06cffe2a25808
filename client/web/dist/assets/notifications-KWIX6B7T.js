import{a}from"./chunk-6WC62TJ5.js";import"./chunk-QSIXTR2T.js";import"./chunk-5YHDPSAJ.js";export{a as notificationsOf};
