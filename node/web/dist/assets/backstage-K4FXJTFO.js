import{a,b,c}from"./chunk-KX6CQQ7U.js";import"./chunk-AA7COU4R.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
