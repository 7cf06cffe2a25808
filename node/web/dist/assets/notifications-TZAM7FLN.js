import{a}from"./chunk-DBBVN2Z3.js";import"./chunk-OORJWT3O.js";import"./chunk-AA7COU4R.js";export{a as notificationsOf};
