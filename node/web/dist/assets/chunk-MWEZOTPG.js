import{wa as r,xa as o}from"./chunk-AA7COU4R.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
